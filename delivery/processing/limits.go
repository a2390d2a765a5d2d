package processing

import "fmt"

// Limits on what one record, or one response of a function, may expand to.
const (
	mostUnpacked      = 16 << 20  // bytes after decompression
	mostParts         = 10_000    // messages of a record, and parts of a record or message
	maxRecordParts    = 100_000   // parts of all messages of a record together
	maxEnvelopeValues = 1_000_000 // JSON values in a record of CloudWatch Logs
	maxResponseValues = 250_000   // JSON values in a response: enough for 50 keys on each record
)

// Limits on what one batch may expand to. They depend on its records alone, so that every
// attempt to deliver the batch dead-letters the same ones.
const (
	batchBytes      = 256 << 20
	batchBytesTimes = 100     // more for each byte of input
	maxBatchParts   = 200_000 // the engine closes a batch there, so only a single container can have more
)

var (
	errParts       = fmt.Errorf("the record has more than %d parts; put smaller records", mostParts)
	errRecordParts = fmt.Errorf("the messages of the record have more than %d parts together; put smaller records", maxRecordParts)
	errBatchParts  = fmt.Errorf("the batch already has %d parts; retry this record, and aggregate fewer records into one", maxBatchParts)
	errBatchBytes  = fmt.Errorf("the batch has already expanded to %d MiB plus %d times its size; retry this record", batchBytes>>20, batchBytesTimes)
)

// growth counts what the records of a batch have expanded to.
type growth struct {
	input, bytes int64
	parts        int
}

// admit counts a record of the given size, and returns an error if the batch has no room for it.
// It is called before decoding, so that the records past a limit cost no work.
func (g *growth) admit(size int) error {
	g.input += int64(size)
	switch {
	case g.bytes > batchBytes+batchBytesTimes*g.input:
		return errBatchBytes
	case g.parts >= maxBatchParts:
		return errBatchParts
	}
	return nil
}

// checkValues rejects JSON with more than about limit values, without allocating them.
func checkValues(text []byte, limit int) error {
	values, quoted := 0, false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case !quoted && (c == ',' || c == '[' || c == '{'):
			values++
		}
	}
	if values > limit {
		return fmt.Errorf("it has more than %d JSON values", limit)
	}
	return nil
}
