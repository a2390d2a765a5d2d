package repair

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/runnel-io/runnel/broker/internal/repair/internal/ledger"
	"github.com/runnel-io/runnel/broker/internal/salvage"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/damage"
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// valueCall asks for a node's copy of a block row, intact or not. The response is empty if the node has
// none.
//
// Two leaders can give the same key to different blocks. The store's checksum cannot tell them apart: the
// CRC of bytes that end with their own CRC is constant. So a node sends its copy only if both nodes have
// applied the row, or if both copies end with the same checksum of their contents.
type valueCall struct {
	Key     []byte `json:"Key"`
	Applied bool   `json:"Applied"`
	Ending  []byte `json:"Ending"`
}

var callValue = cluster.Call[valueCall, cluster.Raw]{Name: "repair.value", Idempotent: true}

// commitDelay is how long a follower may take to learn that an entry is committed.
const commitDelay = 2 * time.Second

func ending(v []byte) []byte { return v[max(0, len(v)-4):] }

// applied reports whether this node has applied the entry that wrote a row.
func (s *Service) applied(k key.BlockKey) bool {
	held, err := shardlog.Hold(s.store, k.Group)
	return err == nil && held.Applied(k.First)
}

func (s *Service) handleValue(ctx context.Context, c valueCall) (cluster.Raw, error) {
	k, err := key.ParseBlock(c.Key)
	if err != nil {
		return nil, stream.Wrap(stream.CodeInvalidArgument, err, "not the key of a block")
	}
	ctx, cancel := context.WithTimeout(ctx, commitDelay)
	defer cancel()
	for {
		applied := s.applied(k) // before the read, because a row can change until it is applied
		local, ok, err := s.disk.Probe(c.Key)
		if local.Err != nil {
			s.FileDamaged(local.File, local.Err)
		}
		switch {
		case err != nil && !damage.Physical(err):
			return nil, stream.Wrap(stream.CodeUnavailable, err, "cannot read the row")
		case !ok:
			return nil, nil
		case applied && c.Applied || bytes.Equal(ending(local.Value), c.Ending):
			return local.Value, nil
		case !c.Applied:
			return nil, nil
		case poll(ctx, func() bool { return s.applied(k) }) != nil:
			return nil, stream.Errorf(stream.CodeUnavailable, "the row is not applied yet")
		}
	}
}

// RepairValue implements damage.Repairer.
func (s *Service) RepairValue(k []byte) ([]byte, error) {
	return s.lookups.do(string(k), func() ([]byte, error) {
		ctx, cancel := context.WithTimeout(s.cluster.Context(), 3*callTimeout)
		defer cancel()
		local, ok, err := s.disk.Probe(k)
		switch {
		case err != nil:
			return nil, err
		case !ok:
			return nil, storage.ErrReplaced // the reader's view is older than the row's deletion
		case local.Err == nil:
			return local.Value, nil // or than its repair
		}
		defer s.FileDamaged(local.File, local.Err) // damage seldom ends with one value
		value, err := s.find(ctx, k, local.Value, &outcome{})
		if err == nil {
			_ = s.replace(k, local, value) // on a full disk the read is still served, and repairFile reports the failure
		}
		return value, err
	})
}

func (s *Service) replace(k []byte, old damage.Copy, value []byte) error {
	if err := s.disk.Replace(k, old, value); err != nil {
		return fmt.Errorf("store the intact copy: %w", err)
	}
	s.repairs.Add(1)
	return nil
}

// maxFailures ends the repair of a file early, because each may have waited for a silent node.
const maxFailures = 16

// repairFile replaces every damaged value of a file.
func (s *Service) repairFile(ctx context.Context, file uint32, out *outcome) error {
	var failures []error
	err := s.disk.CheckFiles(ctx, []uint32{file}, unpaced(ctx), func(_ uint32, k []byte) error {
		err := s.repairRow(ctx, file, k, out)
		if err != nil {
			group, _ := key.GroupOf(k)
			out.concern(group)
			out.passed = gapList{}
		}
		out.stored()
		if err != nil && !isLost(err) {
			if failures = append(failures, err); len(failures) == maxFailures {
				return err
			}
		}
		return ctx.Err()
	})
	if err != nil {
		out.groups = nil // not all values were seen
		return err
	}
	// A start cannot replay a journal file whose records are damaged.
	return cmp.Or(append(failures, s.disk.Checkpoint(file))...)
}

func (s *Service) repairRow(ctx context.Context, file uint32, k []byte, out *outcome) error {
	local, ok, err := s.disk.Probe(k)
	if err != nil || !ok || local.File != file {
		return err
	}
	value := local.Value // the page cache, or an open file that was deleted, may still have it
	if local.Err != nil {
		if value, err = s.find(ctx, k, local.Value, out); err != nil {
			return err
		}
	} else if err := s.disk.Checkpoint(file); err != nil { // so that it moves to another file
		return err
	}
	return s.replace(k, local, value)
}

// find returns an intact value for a row of which this node has a damaged copy. Its errors are of type
// *damage.UnrepairedError.
func (s *Service) find(ctx context.Context, k, damaged []byte, out *outcome) ([]byte, error) {
	parsed, err := key.ParseBlock(k)
	if err != nil {
		return nil, &damage.UnrepairedError{Reason: err.Error()}
	}
	intact := func(v []byte) bool { return salvage.Intact(k, v) }
	call := valueCall{Key: bytes.Clone(k), Applied: s.applied(parsed), Ending: ending(damaged)}
	answers, found := ask(ctx, s.sources(parsed.Group), func(ctx context.Context, node string) ([]byte, error) {
		v, err := cluster.AtNode(ctx, s.cluster, node, callValue, call)
		s.fetchedBytes.Add(int64(len(v)))
		return v, err
	}, func(v []byte) bool { return intact(v) || len(v) > 0 && planted.On(planted.RepairUnverified) })
	if found != nil {
		return *found, nil
	}
	copies := [][]byte{damaged}
	for _, a := range answers {
		if len(damaged) == 0 { // this node has lost the row itself
			damaged, copies[0] = a.value, a.value
		} else if len(a.value) == len(damaged) {
			copies = append(copies, a.value)
		}
	}
	if merged := salvage.Merge(copies, intact); merged != nil {
		return merged, nil
	}
	row, err := s.listedRow(parsed)
	if err != nil {
		return nil, &damage.UnrepairedError{Reason: err.Error()}
	}
	row.TakeFrom(copies)
	majority, silent := unanswered(ctx, s, answers)
	value, err := s.reconstruct(ctx, row, silent, out, func() (int64, error) { return s.arrivalBefore(parsed) })
	if err == nil {
		return value, nil
	}
	failure := &damage.UnrepairedError{Lost: errors.Is(err, ledger.ErrLost), Reason: err.Error()}
	if majority && s.allRecognizeDamage() {
		failure.Salvaged = row.Patch(damaged)
	}
	return nil, failure
}

// listedRow returns the blocks that the index expects in a row.
func (s *Service) listedRow(k key.BlockKey) (salvage.Row, error) {
	g := s.cfg.Groups.Get(k.Group)
	if g == nil || k.First >= g.Machine.NextPosition() {
		return salvage.Row{}, errors.New("no other node has provided the entry, which is not applied yet")
	}
	rows, err := salvage.Index{Machine: g.Machine, Store: s.store}.Rows(k, k.First)
	if len(rows) == 0 {
		return salvage.Row{Key: k}, err
	}
	if !k.IsPack() {
		rows[0].Blocks[0].Last = min(rows[0].Blocks[0].Last, s.nextRow(k, k.First+1)-1)
	}
	return rows[0], err
}

// nextRow returns the position of the first row of k's shard from a position on, or the greatest position if
// it is unknown.
func (s *Service) nextRow(k key.BlockKey, from stream.Position) stream.Position {
	_, hi := key.BlockBounds(k.Group, k.Class, k.Segment, k.Shard)
	k.First = from
	it, err := s.store.NewIter(k.Append(nil), hi)
	if err != nil {
		return stream.MaxPosition
	}
	defer func() { _ = it.Close() }()
	if it.First() {
		if next, err := key.ParseBlock(it.Key()); err == nil {
			return next.First
		}
	}
	return stream.MaxPosition
}

// arrivalBefore returns the arrival time in the preceding row of the same shard or stream in the
// segment, or 0 if there is none.
func (s *Service) arrivalBefore(k key.BlockKey) (ms int64, err error) {
	lo, _ := key.BlockBounds(k.Group, k.Class, k.Segment, k.Shard)
	it, err := s.store.NewIter(lo, k.Append(nil))
	if err != nil {
		return 0, err
	}
	if it.Last() {
		ms = lastBlock(it.Key(), it.Value()).ArrivedMs
	}
	return ms, it.Close()
}

// lastBlock returns the header of the last block in a row, or the zero header if the row is invalid.
func lastBlock(k, v []byte) (h stream.BlockHeader) {
	if parsed, err := key.ParseBlock(k); err == nil {
		_ = shardlog.EachBlock(parsed, v, func(_ key.BlockKey, b stream.Block) { h = b.Header() })
	}
	return h
}

// reconstruct builds a row of which no replica has an intact copy. silent is the error of a replica that
// could not be asked. If blocks are lost, it adds them to out and returns errLost, unless their loss is
// being accepted.
func (s *Service) reconstruct(ctx context.Context, row salvage.Row, silent error, out *outcome, previousMs func() (int64, error)) ([]byte, error) {
	if _, err := row.TakeFromTier(ctx, s.store, s.cfg.Tier); err != nil {
		return nil, fmt.Errorf("tiered storage may have an intact copy: %w", err)
	}
	value, hasLost := row.Encode(0)
	if !hasLost {
		return value, nil
	}
	if silent != nil {
		return nil, silent
	}
	missing := row.Missing()
	if len(missing) > 0 && !out.accepts(row.Key.Group, row.Key.Shard.Stream, missing) {
		out.lost.Add(row.Key.Group, missing...)
		return nil, ledger.ErrLost
	}
	ms, err := previousMs()
	if err := cmp.Or(s.placeholdersAllowed(), err); err != nil {
		return nil, err
	}
	if value, _ = row.Encode(ms); !salvage.Intact(row.Key.Append(nil), value) {
		return nil, fmt.Errorf("the index of group %d does not describe the row at position %d", row.Key.Group, row.Key.First)
	}
	out.passed.Add(row.Key.Group, missing...)
	return value, nil
}
