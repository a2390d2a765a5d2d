package checkpoint

import (
	"bytes"
	"errors"
	"reflect"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/testbroker"
)

func TestImageReplacesACheckpointAndItsOutput(t *testing.T) {
	withLease(t, func(t *testing.T, n *testbroker.Node, l *Lease) {
		queue := Target{Queue: "1.1"}
		n.Must(l.Commit(t.Context(), Change{
			Setup: Entries{}.Add([]byte("old")), Log: Entries{}.Add([]byte("old")), Snapshot: true,
			Output: append(to(queue, "old"), to(Target{Stream: "later"}, "old")...),
		}))
		twoPages := bytes.Repeat([]byte("s"), 5<<20)
		for _, want := range []*Image{
			{Progress: Progress{TimeMs: 7}, Setup: [][]byte{{1}, {2}}, Log: [][]byte{twoPages, {3}}, Queued: map[string][][]byte{"1.1": {{4}, {5}}}},
			{Queued: map[string][][]byte{}},
		} {
			n.Must(l.Replace(t.Context(), want, nil))
			got, err := ReadImage(t.Context(), n.KV, nil, "a")
			n.Must(err)
			waiting, _, err := Backlog(t.Context(), n.KV, "a", queue)
			n.Must(err)
			if got.head = (head{}); !reflect.DeepEqual(got, want) || waiting != int64(5*len(want.Queued["1.1"])) {
				t.Errorf("got %+v, the setup %v, %d log entries, and %v in %d bytes", got.Progress, got.Setup, len(got.Log), got.Queued, waiting)
			}
		}
		n.Create("later", 1)
		if time.Sleep(10 * time.Second); len(n.Records("later")) > 0 {
			t.Error("the output of the replaced checkpoint was delivered")
		}

		n.Must(l.Commit(t.Context(), Change{Log: Entries{}.Add(twoPages).Add(twoPages)}))
		if _, err := ReadImage(t.Context(), n.KV, nil, "a"); !errors.Is(err, ErrTooLarge) {
			t.Errorf("a log of 10 MiB: %v", err)
		}
	})
}

func TestImageIsDeliveredAlthoughLaterOutputWaits(t *testing.T) {
	withLease(t, func(t *testing.T, n *testbroker.Node, l *Lease) {
		l.CountEvents = true
		write := func() *Image {
			n.Must(l.Commit(t.Context(), Change{Output: to(Target{Stream: "out"}, "row")}))
			m, err := ReadImage(t.Context(), n.KV, nil, "a")
			n.Must(err)
			time.Sleep(time.Second)
			return m
		}
		first := write()
		n.Must(n.Broker.Mirrors().StopWrites(t.Context(), n.Broker.Incarnation("out"), ""))
		second, third := write(), write()
		for i, m := range []*Image{first, second, third} {
			if delivered, problem, err := m.Delivered(t.Context(), n.KV, "a", "out"); delivered != (m == first) || problem == "" || err != nil {
				t.Errorf("image %d: %v, %q, %v", i, delivered, problem, err)
			}
		}
	})
}
