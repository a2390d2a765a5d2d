package pace

import "time"

// progressEvery is the least interval between messages that report only skipped records.
const progressEvery = 500 * time.Millisecond

// Progress decides when to send a subscriber its position after reads in which no record matched. A message
// for each such read could take more bytes than the matching records. The zero value is ready to use.
type Progress struct {
	sent     time.Time
	caughtUp bool
}

// Sent notes that the subscriber was sent a message with this lag.
func (p *Progress) Sent(millisBehind int64) { p.sent, p.caughtUp = time.Now(), millisBehind == 0 }

// Due reports whether a message without records must be sent. A subscriber learns at once that it has caught up.
func (p *Progress) Due(millisBehind int64) bool {
	return millisBehind == 0 && !p.caughtUp || time.Since(p.sent) >= progressEvery
}
