package copier

import (
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/status"
)

// meter derives a shard's lag from its pages. If the source cannot count its later records, it assumes
// that they arrived at the same rate as those that were read.
type meter struct {
	records         int64
	firstMs, lastMs int64 // their arrival times
}

// update records a page that was read at readMs and has been stored.
func (m *meter) update(s *status.Shard, page *mirror.Page, readMs int64) {
	if n := len(page.Records); n > 0 {
		if m.records == 0 {
			m.firstMs = page.Records[0].ArrivedMs
		}
		m.records, m.lastMs, s.QuietMs = m.records+int64(n), page.Records[n-1].ArrivedMs, readMs
		s.CompleteMs = max(s.CompleteMs, min(m.lastMs, readMs))
	}
	s.ReadMs, s.Problem, s.Ended, s.CaughtUp = readMs, "", page.Ended, page.CaughtUp && !page.Ended
	switch {
	case page.Ended: // its keys continue in children, which have not been read
		s.Behind, s.Estimated = 0, true
	case page.CaughtUp:
		s.Behind, s.Estimated, s.CompleteMs = 0, false, readMs
	default:
		s.Behind, s.Estimated = min(page.BehindRecords, status.MaxBehind), page.BehindRecords < 0
		// A page may have been prefetched, so its records are a safer bound than its BehindMs.
		if len(page.Records) == 0 && page.BehindMs > 1 {
			s.CompleteMs = max(s.CompleteMs, readMs-page.BehindMs)
		}
		if spanMs := m.lastMs - m.firstMs; s.Estimated && spanMs > 0 {
			s.Behind = int64(min(max(1, float64(m.records)*float64(page.BehindMs)/float64(spanMs)), status.MaxBehind))
		}
	}
}
