package memory

import (
	"context"
	"runtime/debug"
	"slices"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"
)

func TestServicesLeaveRoomForStreams(t *testing.T) {
	for use, want := range map[Use]int64{Subscriptions: 20 * mib, PutStreams: 20 * mib, AWSReads: 28 * mib, Puts: 32 * mib} {
		p := NewPlan(Plenty, defaultDelivery)
		for service := Transactions; service < uses; service++ {
			fill(p.Share(service))
		}
		if got := p.Share(use).Capacity(); got < want {
			t.Errorf("beside full services, %s gets %d MiB, want %d", rules[use].name, got/mib, want/mib)
		}
	}
}

func TestOpenStreamsLeaveRoomForEachOtherAndForRequests(t *testing.T) {
	for _, order := range [][]Use{{Subscriptions, SQL, PutStreams}, {SQL, Subscriptions, PutStreams}, {PutStreams, SQL, Subscriptions}} {
		p := NewPlan(Plenty, defaultDelivery)
		for _, use := range append(order, Invocations) {
			fill(p.Share(use))
		}
		if last, reads := p.Share(order[2]).Used(), p.Share(AWSReads).Capacity(); last < 8*mib || reads < 15*mib {
			t.Errorf("of the shares %v, the last gets %d MiB, and reads get %d", order, last/mib, reads/mib)
		}
	}
}

func TestHeapGrowsOnlyWithoutALimit(t *testing.T) {
	machine := fstest.MapFS{"proc/meminfo": {Data: []byte("MemTotal: 2097152 kB\n")}}
	if t.Setenv("GOMEMLIMIT", "330MiB"); Spare(machine) != 0 {
		t.Error("the heap may exceed GOMEMLIMIT")
	}
	if t.Setenv("GOMEMLIMIT", ""); Spare(container(8<<30)) != 0 {
		t.Error("the heap may exceed its part of the container")
	}
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(Plenty))
	defer ownsLimit.Store(ownsLimit.Swap(true))
	synctest.Test(t, func(t *testing.T) {
		p := NewPlan(Plenty, defaultDelivery)
		p.AllowGrowth(Spare(machine))
		go p.Run(t.Context().Done())
		if fill(p.Share(Delivery)); p.Heap() != Plenty {
			t.Errorf("batches grew the heap to %d MiB", p.Heap()/mib)
		}
		if !p.Share(SQL).TryAcquire(Plenty/3) || !p.Share(Subscriptions).TryAcquire(10_000*32<<10) || !p.Share(Puts).TryAcquire(32*mib) {
			t.Errorf("SQL, 10,000 subscriptions and puts do not fit: %+v", p.Usage())
		}
		fill(p.Share(Subscriptions))
		if time.Sleep(time.Second); heapLimit(0) != p.Heap() || p.Heap() <= 2*Plenty || p.Heap() > 1<<30 {
			t.Errorf("the plan has %d MiB and the runtime %d", p.Heap()/mib, heapLimit(0)/mib)
		}
		p.Share(Subscriptions).Set(0)
		p.Share(SQL).Set(0)
		if time.Sleep(time.Second); heapLimit(0) != Plenty {
			t.Errorf("the limit stays at %d MiB", heapLimit(0)/mib)
		}
	})
}

func TestOnlySustainedRefusalsOfStreamsAreReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := NewPlan(Plenty, defaultDelivery)
		refuse := func(seconds int, want ...string) {
			for range seconds {
				for _, use := range []Use{Subscriptions, Reads, Puts, SQL} {
					fill(p.Share(use))
				}
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				_ = p.Share(Puts).Acquire(ctx, mib)
				cancel()
			}
			if got := p.Refusing(); !slices.Equal(got, want) {
				t.Errorf("after %d seconds: %v, want %v", seconds, got, want)
			}
			if time.Sleep(time.Minute); len(p.Refusing()) > 0 {
				t.Errorf("a minute later: %v", p.Refusing())
			}
		}
		refuse(70, "puts", "subscriptions")
		refuse(50)
	})
}
