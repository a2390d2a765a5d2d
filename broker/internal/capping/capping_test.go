package capping

import (
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/broker/internal/meter"
	"github.com/runnel-io/runnel/broker/internal/shardview"
	"github.com/runnel-io/runnel/broker/internal/testnode"
	"github.com/runnel-io/runnel/broker/internal/undo"
	"github.com/runnel-io/runnel/broker/internal/unread"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/core/caps"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
)

// withCap runs a test with a stream that has the cap c. The test takes the measurements itself.
func withCap(t *testing.T, c caps.Cap, test func(*testing.T, *testnode.Node, *Service, *metadata.Stream)) {
	synctest.Test(t, func(t *testing.T) {
		var svc *Service
		n := testnode.Start(t, testnode.Config{}, func(n *testnode.Node) {
			alarms := unread.New(n.Groups, n.Control, shardview.New(n.Groups, n.Keys))
			svc = New(n.Groups, n.Control, alarms, undo.New(n.Groups, n.Control, alarms, 100))
		})
		s := n.Create("capped", 1)
		if _, err := svc.SetStream(t.Context(), s.Name, func(old *caps.Cap) { *old = c }); err != nil {
			t.Fatal(err)
		}
		svc.measure(t.Context(), round{})
		test(t, n, svc, s)
	})
}

func TestUncappedPutsAllocateNothing(t *testing.T) {
	withCap(t, caps.Cap{Bytes: 1 << 20}, func(t *testing.T, n *testnode.Node, svc *Service, _ *metadata.Stream) {
		free := n.Create("free", 1)
		if allocs := testing.AllocsPerRun(1000, func() {
			a, _ := svc.Admit(t.Context(), free, 1<<30)
			a.Done()
		}); allocs != 0 {
			t.Errorf("%v allocations for each put", allocs)
		}
	})
}

func TestPutsInFlightCountAcrossMeasurements(t *testing.T) {
	for expire, room := range map[bool]int64{false: 1 << 20, true: 1<<20 + expirySlackBytes} {
		withCap(t, caps.Cap{Bytes: 1 << 20, Expire: expire}, func(t *testing.T, _ *testnode.Node, svc *Service, s *metadata.Stream) {
			admit := func(bytes int64, want bool) Admission {
				t.Helper()
				svc.measure(t.Context(), round{})
				a, err := svc.Admit(t.Context(), s, bytes)
				if (err == nil) != want {
					t.Fatalf("expire = %t: got %v, want admitted = %t", expire, err, want)
				}
				return a
			}
			failed := admit(room-1, true)
			admit(1, true)
			admit(1, false)
			failed.Done()
			admit(1, true)
		})
	}
}

// A measurement that overlaps a put may include it, while the estimate counts it too.
func TestPutCountedTwiceDoesNotThrottleTheNext(t *testing.T) {
	const size = 600 << 10
	for _, concurrent := range []bool{false, true} {
		withCap(t, caps.Cap{Bytes: 1 << 20}, func(t *testing.T, n *testnode.Node, svc *Service, s *metadata.Stream) {
			wantThrottled := func(after time.Duration) {
				t.Helper()
				began := time.Now()
				if _, err := svc.Admit(t.Context(), s, size); !caps.IsStorageError(err) || time.Since(began) != after {
					t.Errorf("concurrent = %t: got %v after %v, want throttling after %v", concurrent, err, time.Since(began), after)
				}
			}
			putDuringMeasurement := func() Admission {
				t.Helper()
				a, err := svc.Admit(t.Context(), s, size)
				if err != nil {
					t.Fatalf("concurrent = %t: a put is throttled although the cap has room: %v", concurrent, err)
				}
				n.Append(s.OpenShards()[0], strings.Repeat("x", size))
				svc.measure(t.Context(), round{})
				return a
			}
			first := putDuringMeasurement()
			if !concurrent {
				first.Done()
			}
			wantThrottled(estimateTimeout) // no measurement comes

			time.AfterFunc(measurePause, func() {
				if concurrent {
					first.Done()
				}
				svc.measure(t.Context(), round{})
			})
			putDuringMeasurement().Done()
			wantThrottled(0) // the measured size fills the cap
		})
	}
}

// overfill stores 2 MiB in 32 records, and measures them.
func overfill(n *testnode.Node, svc *Service, s *metadata.Stream) round {
	for range 32 {
		n.Append(s.OpenShards()[0], strings.Repeat("x", 64<<10))
		time.Sleep(time.Millisecond)
	}
	return svc.measure(n.T.Context(), round{})
}

func TestOutdatedRoundsExpireNothingMore(t *testing.T) {
	withCap(t, caps.Cap{Bytes: 1 << 20, Expire: true}, func(t *testing.T, n *testnode.Node, svc *Service, s *metadata.Stream) {
		wantLeft := func(r round, records int64) {
			t.Helper()
			for range 5 {
				if err := svc.expireOldest(t.Context(), r, r.limits[0], unread.Readers{}); err != nil {
					t.Fatal(err)
				}
			}
			if got := svc.Sizes(t.Context(), r.streams)[s.ID].Bytes >> 16; got != records {
				t.Errorf("%d records remain, want %d", got, records)
			}
		}
		r := overfill(n, svc, s)
		r.totals[r.limits[0].subject] = meter.Size{Bytes: 3 << 19} // fine steps, so that the result is exact
		wantLeft(r, 15)
		r = overfill(n, svc, s)
		if _, err := svc.SetStream(t.Context(), s.Name, func(c *caps.Cap) { c.Expire = false }); err != nil {
			t.Fatal(err)
		}
		wantLeft(r, 15+32)
	})
}

// corruptBlocks lists rows, but cannot read the value of a block.
type corruptBlocks struct{ storage.Reader }

func (c corruptBlocks) Get(k []byte) ([]byte, io.Closer, error) {
	if _, err := key.ParseBlock(k); err == nil {
		return nil, nil, storage.ErrCorrupt
	}
	return c.Reader.Get(k)
}

func TestUnreadableBlocksCountAndDoNotExpire(t *testing.T) {
	withCap(t, caps.Cap{Bytes: 1 << 20, Expire: true}, func(t *testing.T, n *testnode.Node, svc *Service, s *metadata.Stream) {
		g := svc.replica(s.OpenShards()[0].Group)
		g.meter = meter.New(corruptBlocks{n.Cluster.Store()}, g.Machine)
		r := overfill(n, svc, s)
		err := svc.expireOldest(t.Context(), r, r.limits[0], unread.Readers{})
		if size := r.sizes()[s.ID]; err != nil || size.Bytes < 2<<20 || g.floorMs(s.ID) != 0 {
			t.Errorf("size = %+v, floor = %d, error = %v", size, g.floorMs(s.ID), err)
		}
	})
}
