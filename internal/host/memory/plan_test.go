package memory

import (
	"context"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

const defaultDelivery = 256 * mib

// fill takes all that a share can get.
func fill(s *Share) {
	for step := s.Max(); step > 0; step /= 2 {
		for s.TryAcquire(step) {
		}
	}
}

func TestSharesAddUpToTheLimit(t *testing.T) {
	for _, delivery := range []int64{16 * mib, defaultDelivery, 1 << 40} {
		smaller := NewPlan(1, delivery)
		for heap := int64(Least); heap < 1<<40; heap += heap/13 + 1 {
			p := NewPlan(heap, delivery)
			if p.Pool() <= 0 || p.Pool() < smaller.Pool() {
				t.Fatalf("heap %d: the pool is %d, and was %d with less", heap, p.Pool(), smaller.Pool())
			}
			var held int64
			// This is the state that a node settles in: lasting shares displace the others, puts and reads displace
			// batches, and all displace the cache.
			for _, k := range []kind{lasting, brief, buffering, fixed, cache} {
				for i, s := range p.shares {
					if s.kind != k {
						continue
					}
					if fill(s); s.Used() < s.min || s.Used() > s.max || s.min < smaller.shares[i].min || s.max < smaller.shares[i].max {
						t.Fatalf("heap %d: %+v; with less, %+v", heap, p.Usage()[i], smaller.Usage()[i])
					}
					held += s.Used()
				}
			}
			if held != heap {
				t.Fatalf("the full shares hold %d bytes of %d", held, heap)
			}
			smaller = p
		}
	}
}

func TestNoShareLosesItsMinimum(t *testing.T) {
	for use := range uses {
		p := NewPlan(Plenty, defaultDelivery)
		for other := range uses {
			if other != use {
				p.Share(other).Add(p.Share(other).Max())
			}
		}
		if s := p.Share(use); !s.TryAcquire(s.min) || s.TryAcquire(1) {
			t.Errorf("beside an overdrawn pool: %+v", p.Usage()[use])
		}
	}
}

func TestAnEmptyShareAdmitsOneRequestOfAnySize(t *testing.T) {
	p := NewPlan(Least, defaultDelivery)
	p.Share(SQL).Add(p.Heap())
	if s := p.Share(Puts); s.TryAcquire(11*mib) || s.Acquire(t.Context(), 11*mib) != nil || s.Admit(1) {
		t.Errorf("%+v", p.Usage()[Puts])
	}
}

func TestCachesAndBuffersGiveWay(t *testing.T) {
	p := NewPlan(Plenty, defaultDelivery)
	records, delivery := p.Share(RecordCache), p.Share(Delivery)
	if fill(records); records.Used() != 64*mib {
		t.Errorf("on an idle node the cache gets %d MiB", records.Used()/mib)
	}
	if fill(delivery); delivery.Used() < 96*mib || delivery.Excess() != 0 || records.Excess() == 0 || p.Share(ServiceRequests).Capacity() < 12*mib {
		t.Errorf("delivery must get two full batches, displace the cache and leave room for requests: %+v", p.Usage())
	}
	if sql := p.Share(SQL); !sql.TryAcquire(sql.min+50*mib) || delivery.Excess() != 50*mib {
		t.Errorf("SQL holds %d MiB, and delivery must release %d", sql.Used()/mib, delivery.Excess()/mib)
	}
}

func TestFreedMemoryGoesToStreamsFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := NewPlan(Least, defaultDelivery)
		p.Share(SQL).Add(p.Share(SQL).min + p.Pool())
		admitted := make(chan Use, 2)
		for _, use := range []Use{LargeItems, Puts} {
			fill(p.Share(use))
			go func() {
				if p.Share(use).Acquire(t.Context(), mib) == nil {
					admitted <- use
				}
			}()
			synctest.Wait()
		}
		for _, want := range []Use{Puts, LargeItems} {
			p.Share(SQL).Release(mib)
			if synctest.Wait(); len(admitted) != 1 || <-admitted != want {
				t.Fatalf("%s alone should have been admitted", rules[want].name)
			}
		}
	})
}

func TestWaitersAreServedInOrderUntilTheyGiveUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := NewShare(10)
		s.Add(5)
		ctx, cancel := context.WithCancel(t.Context())
		large, small := make(chan error, 1), make(chan error, 1)
		go func() { large <- s.Acquire(ctx, 8) }()
		synctest.Wait()
		go func() { small <- s.Acquire(t.Context(), 1) }()
		if synctest.Wait(); len(small) > 0 || s.TryAcquire(1) || s.Excess() != 3 {
			t.Error("a small request overtook a large one")
		}
		if cancel(); <-large == nil || <-small != nil || s.Used() != 6 {
			t.Errorf("%d bytes are held", s.Used())
		}
	})
}

// Timeouts coincide with releases here, which is where a waiter could keep what it was just given.
func TestContentionLeaksNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := NewPlan(Least, defaultDelivery)
		var all sync.WaitGroup
		for i := range 200 {
			all.Go(func() {
				for round := range 20 {
					s, bytes := p.shares[(i+round)%len(p.shares)], int64(i%12)*mib
					ctx, cancel := context.WithTimeout(t.Context(), time.Second)
					if s.Acquire(ctx, bytes) == nil {
						time.Sleep(time.Second)
						s.Release(bytes)
					}
					cancel()
				}
			})
		}
		all.Wait()
		for _, s := range p.shares {
			if s.used != 0 || p.loans != (loans{}) || p.waiters != 0 {
				t.Fatalf("%s holds %d bytes; %d are borrowed, and %d wait", s.name, s.used, p.borrowed, p.waiters)
			}
		}
	})
}

func TestManualHasThePlan(t *testing.T) {
	plans := []*Plan{NewPlan(Plenty, defaultDelivery), NewPlan(Heap(container(2<<30), 1, false), defaultDelivery)}
	var table strings.Builder
	for use, r := range rules {
		fmt.Fprintf(&table, "| `%s` | %s |", r.name, r.holds)
		for _, p := range plans {
			if u := p.Usage()[use]; r.kind == fixed {
				fmt.Fprintf(&table, " %d |", u.Min/mib)
			} else {
				fmt.Fprintf(&table, " %d to %d |", u.Min/mib, u.Max/mib)
			}
		}
		table.WriteString("\n")
	}
	fmt.Fprintf(&table, "| The pool | | %d | %d |\n", plans[0].Pool()/mib, plans[1].Pool()/mib)
	if page, err := os.ReadFile("../../../docs/reference/memory.md"); err != nil || !strings.Contains(string(page), table.String()) {
		t.Errorf("docs/reference/memory.md must have these rows (%v):\n%s", err, &table)
	}
}
