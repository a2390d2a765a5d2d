package collector

import (
	"github.com/runnel-io/runnel/storage/internal/values"
	"github.com/runnel-io/runnel/storage/key"
)

// ingestedFileBytes is the size at which a Change starts another file.
const ingestedFileBytes = 64 << 20

// Change accounts for an ingest or excise, which bypasses the journal.
//
// Its rows are committed first, and the collector ignores them and its files
// until End or a restart. It then counts the affected segments, which gives the
// right result whether or not the change took place. A Change belongs to one goroutine.
type Change struct {
	c     *Collector
	epoch uint64
	files []uint32
	rows  []Row

	writer  *values.Writer // of the last file, until that is installed
	segment key.SegmentPrefix
	bytes   int64 // of segment in the last file that are not yet in rows
}

// NewChange begins a Change. The caller must call End.
func (c *Collector) NewChange() *Change {
	n := &c.notes
	n.mu.Lock()
	defer n.mu.Unlock()
	ch := &Change{c: c, epoch: n.epoch + 1}
	n.epoch += 2
	n.held[ch.epoch] = true
	return ch
}

// Add writes the value of the row with key k to a file and returns its reference.
func (ch *Change) Add(k, v []byte) (values.Ref, error) {
	if ch.writer == nil || ch.writer.Size() >= ingestedFileBytes {
		if err := ch.nextFile(); err != nil {
			return values.Ref{}, err
		}
	}
	if segment := key.SegmentPrefixOf(k); segment != ch.segment {
		ch.endSegment()
		ch.segment = segment
	}
	ch.bytes += int64(len(v))
	return ch.writer.Append(v)
}

func (ch *Change) nextFile() error {
	err := ch.Sync()
	if err != nil {
		return err
	}
	n := &ch.c.notes
	n.mu.Lock()
	file := n.nextIngested
	n.nextIngested++
	n.mu.Unlock()
	ch.files = append(ch.files, file)
	ch.writer, err = ch.c.cfg.Files.Create(file)
	return err
}

func (ch *Change) endSegment() {
	if ch.bytes == 0 {
		return
	}
	file := ch.files[len(ch.files)-1]
	ch.rows = append(ch.rows, Row{Key: linkKey(ch.segment, file)}, countRow(file, ch.segment, ch.bytes),
		Row{Key: deletionOf(ch.epoch, ch.segment[:], nil).Key()})
	ch.bytes = 0
}

// Delete records that the change removes the rows of [lo, hi).
func (ch *Change) Delete(lo, hi []byte) {
	if hi != nil && key.OverlapsBlocks(lo, hi) {
		ch.rows = append(ch.rows, Row{Key: deletionOf(ch.epoch, lo, hi).Key()})
	}
}

// Sync makes the values that were added durable.
func (ch *Change) Sync() error {
	if ch.writer == nil {
		return nil
	}
	ch.endSegment()
	if err := ch.writer.Finish(); err != nil {
		return err
	}
	if err := ch.writer.Install(); err != nil {
		return err
	}
	ch.writer = nil
	return nil
}

// Prepare makes the change's files and rows durable. It must precede the change itself.
func (ch *Change) Prepare() error {
	if err := ch.Sync(); err != nil {
		return err
	}
	out := rowWriter{commit: ch.c.cfg.Commit}
	for _, row := range ch.rows {
		out.add(row)
	}
	return out.flush()
}

// End hands the files to the collector, which removes them unless the change
// took place. It may be repeated.
func (ch *Change) End() (err error) {
	if ch.writer != nil {
		err = ch.writer.Abort()
	}
	n := &ch.c.notes
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.held, ch.epoch)
	n.released = append(n.released, ch.files...)
	ch.writer, ch.files, ch.rows = nil, nil, nil
	ch.c.Wake()
	return err
}
