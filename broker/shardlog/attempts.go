package shardlog

import (
	"slices"

	"github.com/runnel-io/runnel/broker/internal/attempts"
	"github.com/runnel-io/runnel/broker/internal/shardstate"
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/stream"
)

func decodeAppendMarks(r *reader) Command {
	marks := r.Bytes()
	r.Require(len(marks) > 0 && attempts.Check(marks) == nil)
	c := Append{Marks: marks}
	if copied := list(r, 6, func() shardstate.CopiedBlock { return shardstate.ReadCopiedBlock(r.Reader) }); len(copied) > 0 {
		c.Copied = copied
	}
	c.Once = decodeAppend(r).Once
	return c
}

// positions is the range of a block, without its end.
type positions struct{ first, end stream.Position }

// storeMarks stores the marks of an entry whose blocks have been applied. A mark must not name a record of a
// rejected block, because a retry would then drop it.
func (m *Machine) storeMarks(a *appending) (err error) {
	marks := a.marks
	if len(marks) == 0 {
		return nil
	}
	if len(a.rejected) > 0 && !planted.On(planted.RetryMarksRejected) {
		marks, err = attempts.Without(marks, func(p stream.Position) bool {
			return slices.ContainsFunc(a.rejected, func(r positions) bool { return r.first <= p && p < r.end })
		})
		if err != nil {
			return err
		}
	}
	m.attempts.Add(a.b, m.state.entries, a.at.Ms, marks)
	return nil
}
