package repair

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/broker/internal/repair/internal/ledger"
	"github.com/runnel-io/runnel/broker/internal/tierstate"
	"github.com/runnel-io/runnel/internal/core/damage"
	"github.com/runnel-io/runnel/internal/core/tier"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

const (
	// filesPerStep share the scans of their segments.
	filesPerStep = 8
	// objectCost is the number of bytes that the check of a tiered object counts as.
	objectCost = 64 << 10
)

// pass reads a node's data once, and enters damage into the ledger.
type pass struct {
	s     *Service
	group uint32 // the only group to check, or 0
	at    ledger.Progress
	// pace is called with the bytes that were read, and step whenever at has advanced. Both may be nil.
	pace func(bytes int) error
	step func()
	// tierRate, if it is positive, makes the pass download this node's share of the tiered objects at so many
	// bytes per second.
	tierRate int64

	partial bool // some data could not be found, because a table is damaged

	checked, total, objects atomic.Int64
}

func unpaced(ctx context.Context) damage.Scrub {
	return damage.Scrub{Pace: func(int) error { return ctx.Err() }}
}

// run checks the tables first, because they say where the values are.
func (p *pass) run(ctx context.Context) error {
	if err := p.s.disk.Checkpoint(damage.CurrentFile); err != nil {
		return err
	}
	scrub := damage.Scrub{Group: p.group, Pace: func(bytes int) error {
		p.checked.Add(int64(bytes))
		p.s.scrubbedBytes.Add(int64(bytes))
		if p.pace != nil {
			return p.pace(bytes)
		}
		return ctx.Err()
	}}
	tables, err := p.s.disk.Tables()
	if err != nil {
		return err
	}
	tables = slices.DeleteFunc(tables, func(t damage.Table) bool {
		return t.File <= p.at.Table || p.group != 0 && (regionOf(t.Lo).group > p.group || t.Lo[0] == t.Hi[0] && regionOf(t.Hi).group < p.group)
	})
	tables = slices.CompactFunc(tables, func(a, b damage.Table) bool { return a.File == b.File })
	files, err := p.s.disk.Files(ctx)
	if p.partial = damage.Physical(err); err != nil && !p.partial {
		return err
	}
	files = slices.DeleteFunc(files, func(f damage.File) bool { return f.Number <= p.at.File })
	p.estimate(tables, files)
	if err := p.checkTables(ctx, tables, scrub); err != nil {
		return err
	}
	if err := p.checkFiles(ctx, files, scrub); err != nil || p.group != 0 {
		return err
	}
	return errors.Join(p.s.checkOwnFiles(), p.checkObjects(ctx, scrub))
}

func (p *pass) estimate(tables []damage.Table, files []damage.File) {
	for _, t := range tables {
		p.total.Add(t.Bytes)
	}
	for _, f := range files {
		p.total.Add(f.LiveBytes)
	}
	for _, g := range p.s.cfg.Groups.All() {
		if totals, err := tierstate.ReadTotals(p.s.store, g.ID); err == nil && p.group == 0 && g.ID > p.at.Group {
			p.total.Add(totals.Objects * objectCost)
			if p.tierRate > 0 {
				p.total.Add(totals.Bytes / int64(max(1, len(p.s.cluster.Topology().Replicas(g.ID)))))
			}
		}
	}
}

func (p *pass) advanced() {
	if p.step != nil {
		p.step()
	}
}

// found enters damage and tries to repair it at once, so that the ledger holds only what cannot be repaired.
func (p *pass) found(ctx context.Context, what ledger.Subject, cause error) {
	p.s.ledger.Note(what, cause)
	_ = p.s.attempt(ctx, what, nil)
}

func (p *pass) checkTables(ctx context.Context, tables []damage.Table, scrub damage.Scrub) error {
	for _, t := range tables {
		if err := p.s.disk.CheckTable(t, scrub); damage.Physical(err) {
			p.found(ctx, ledger.Subject{Class: ledger.Table, Number: t.File}, err)
		} else if err != nil {
			return err
		}
		p.at.Table = t.File
		p.advanced()
	}
	return ctx.Err()
}

var errValues = errors.New("values fail their checksums or cannot be read")

func (p *pass) checkFiles(ctx context.Context, files []damage.File, scrub damage.Scrub) error {
	for some := range slices.Chunk(files, filesPerStep) {
		var numbers []uint32
		for _, f := range some {
			numbers = append(numbers, f.Number)
		}
		var last uint32
		err := p.s.disk.CheckFiles(ctx, numbers, scrub, func(file uint32, _ []byte) error {
			if file != last {
				last = file
				p.found(ctx, ledger.Subject{Class: ledger.File, Number: uint64(file)}, errValues)
			}
			return ctx.Err()
		})
		if damage.Physical(err) {
			p.partial = true // a table that is in the ledger hides some references
		} else if err != nil {
			return err
		}
		p.at.File = numbers[len(numbers)-1]
		p.advanced()
	}
	return nil
}

// checkOwnFiles checks the files that hold no rows.
func (s *Service) checkOwnFiles() error {
	if err := s.cluster.Raft(raftlog.MetadataGroup).CheckLog(); errors.Is(err, storage.ErrCorrupt) && !damage.Physical(err) {
		s.ledger.Note(ledger.Subject{Class: ledger.Node, Name: metadataLogName}, err)
	}
	rewritten, err := s.disk.CheckOthers()
	if s.repairs.Add(int64(rewritten)); errors.Is(err, storage.ErrCorrupt) {
		s.ledger.Note(ledger.Subject{Class: ledger.Node, Name: manifestName}, err)
		return nil
	}
	return err
}

// checkObjects reads the index of each tiered object. Every replica does so: leadership may move during a
// pass, and each node has its own access to the object store. Only one of them reads the records.
func (p *pass) checkObjects(ctx context.Context, scrub damage.Scrub) error {
	var due time.Time // of the next download
	for _, g := range p.s.cfg.Groups.All() {
		if g.ID <= p.at.Group {
			continue
		}
		err := p.s.eachObject(g.ID, func(o tierstate.Object) error {
			check, bytes := tier.Check, 0
			if p.tierRate > 0 && p.s.readsObject(g.ID, o) {
				check, bytes = tier.Verify, int(o.Bytes)
				if err := retry.Wait(ctx, time.Until(due)); err != nil {
					return err
				}
				due = time.Now().Add(downloadTime(o, p.tierRate))
			}
			if err := check(ctx, p.s.cfg.Tier, o.Ref(g.ID)); stream.CodeOf(err) == stream.CodeCorrupt {
				p.found(ctx, ledger.Subject{Class: ledger.Object, Number: uint64(g.ID), Name: o.Name(g.ID)}, err)
			} else if err != nil {
				return err
			}
			p.objects.Add(1)
			return scrub.Pace(objectCost + bytes)
		})
		if damage.Physical(err) {
			p.partial = true
		} else if err != nil {
			return fmt.Errorf("check the tiered objects of group %d: %w", g.ID, err)
		}
		p.at.Group = g.ID
		p.advanced()
	}
	return nil
}
