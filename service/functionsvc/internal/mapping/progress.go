package mapping

import (
	"context"
	"encoding/binary"
	"errors"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/lib/varint"
	"github.com/runnel-io/runnel/stream"
)

// Values of LastProcessingResult.
const (
	ResultNone    = "No records processed"
	ResultOK      = "OK"
	ResultProblem = "PROBLEM: " // followed by the cause
)

const (
	noteVersion    = 1
	maxResultBytes = 800 // so that a note fits in broker.MaxCheckpointNote
)

const (
	gapText = "The mapping fell behind the stream's retention period, so records may have expired unprocessed."
	// gapShownFor keeps the next success from hiding a gap. An update dismisses it earlier.
	gapShownFor = 24 * time.Hour
)

// Note is what a poller stores with the checkpoint of a shard.
type Note struct {
	// Lanes has the next position of each of the shard's concurrent readers. The checkpoint is the least.
	Lanes    []stream.Position
	Result   string // empty before the first attempt
	ResultMs int64
	// SinceMs is a time before which no unfinished record arrived, or 0 if it is unknown.
	SinceMs int64
	// GapMs is when a lane last found that retention had overtaken it, or 0.
	GapMs int64
}

// Encode returns the stored form.
func (n Note) Encode() []byte {
	b := binary.AppendUvarint([]byte{noteVersion}, uint64(len(n.Lanes)))
	for _, next := range n.Lanes {
		b = binary.AppendUvarint(b, uint64(next))
	}
	b = varint.Append(b, n.SinceMs, n.GapMs, n.ResultMs)
	return append(b, n.Result[:min(len(n.Result), maxResultBytes)]...)
}

// ParseNote reverses Encode. It returns the zero Note for anything else, which is safe: all lanes then
// resume at the checkpoint.
func ParseNote(b []byte) Note {
	r := varint.NewReader(b)
	r.Require(r.Byte() == noteVersion)
	var n Note
	for range r.AtMost(maxLanes) {
		n.Lanes = append(n.Lanes, stream.Position(r.AtMost(uint64(stream.MaxPosition))))
	}
	for _, ms := range []*int64{&n.SinceMs, &n.GapMs, &n.ResultMs} {
		*ms = int64(r.AtMost(math.MaxInt64))
	}
	if n.Result = strings.ToValidUTF8(string(r.Rest()), ""); r.Failed() {
		return Note{}
	}
	return n
}

// Progress describes a mapping across all nodes, as of its checkpoints.
type Progress struct {
	// Transition is Updating or Disabling while a node runs another version of the mapping, and else empty.
	Transition string
	LagRecords uint64 // an upper bound
	LagMs      int64  // the age of the oldest unfinished record
	// LastResult is the newest result, except that a shard that is stuck hides the success of others.
	LastResult   string
	LastResultMs int64 // 0 if unknown
}

// Progress returns a mapping's lag and last result.
func (r *Registry) Progress(ctx context.Context, m *Mapping) (Progress, error) {
	group, err := r.broker.ConsumerGroup(ctx, m.Stream, m.Group())
	if err != nil && stream.CodeOf(err) != stream.CodeNotFound {
		return Progress{}, err
	}
	if r.broker.Incarnation(m.Stream) != m.StreamID {
		return Progress{LastResult: ResultProblem + "The stream was deleted. To read a new stream with its name, call UpdateEventSourceMapping."}, nil
	}
	p, anyStuck := Progress{LastResult: ResultNone}, false
	var gapMs int64
	for _, shard := range group.Shards {
		p.LagRecords, p.LagMs = p.LagRecords+shard.LagRecords, max(p.LagMs, shard.LagMs)
		n := ParseNote(shard.Note)
		gapMs = max(gapMs, n.GapMs)
		stuck := shard.LagRecords > 0 && strings.HasPrefix(n.Result, ResultProblem)
		if stuck && !anyStuck || stuck == anyStuck && n.Result != "" && n.ResultMs > p.LastResultMs {
			p.LastResult, p.LastResultMs, anyStuck = n.Result, n.ResultMs, stuck
		}
	}
	if gapMs >= m.ModifiedMs && r.cfg.Env.Now().Sub(time.UnixMilli(gapMs)) < gapShownFor {
		if anyStuck {
			p.LastResult = strings.TrimSuffix(p.LastResult, ".") + ". " + gapText
		} else {
			p.LastResult, p.LastResultMs = ResultProblem+gapText, gapMs
		}
	}
	if slices.ContainsFunc(group.Members, func(g broker.GroupMember) bool { return g.ID != broker.GroupCreator && g.Label != m.MemberLabel() }) {
		if p.Transition = "Updating"; !m.Enabled {
			p.Transition = "Disabling"
		}
	}
	if m.Enabled && group.Size == 0 { // nodes that cannot run the function do not join
		if err := r.cfg.Functions.Runnable(ctx, m.Function); err != nil {
			p.LastResult, p.LastResultMs = Problem(err), 0
		}
	}
	if m.Cluster != r.clusterID() {
		p.LastResult, p.LastResultMs = ResultProblem+"The mapping was restored from a backup. Enable it to continue from its checkpoints.", 0
	}
	if reason := r.Hold(m); reason != "" {
		p.LastResult, p.LastResultMs = "The mapping is paused: "+reason+".", 0
	}
	return p, nil
}

// Problem returns the result that reports err. It hides the text of internal errors.
func Problem(err error) string {
	if known, ok := errors.AsType[*stream.Error](err); ok && known.Code != stream.CodeInternal {
		return ResultProblem + known.Message
	}
	return ResultProblem + "Internal error; the node's log has the cause."
}
