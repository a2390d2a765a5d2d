package checkpoint

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/testbroker"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/source"
	"github.com/runnel-io/runnel/stream"
)

func withLease(t *testing.T, f func(*testing.T, *testbroker.Node, *Lease)) {
	synctest.Test(t, func(t *testing.T) {
		n := testbroker.Start(t)
		n.Create("out", 1)
		l, err := Acquire(t.Context(), n.KV, nil, "a", 2)
		n.Must(err)
		f(t, n, l)
	})
}

func to(t Target, data string) []Output {
	return []Output{{t, []stream.Record{{PartitionKey: "k", Data: []byte(data)}}}}
}

func rows(t *testing.T, n *testbroker.Node) (all []string) {
	page, err := n.KV.Scan(t.Context(), Partition("a"), kv.Query{})
	n.Must(err)
	for _, item := range page.Items {
		all = append(all, fmt.Sprintf("%s=%s", item.Key, item.Value))
	}
	return all
}

func TestNewLeaseFencesTheOld(t *testing.T) {
	withLease(t, func(t *testing.T, n *testbroker.Node, old *Lease) {
		if _, err := Acquire(t.Context(), n.KV, nil, "a", 1); !errors.Is(err, ErrFenced) {
			t.Errorf("an earlier generation: %v", err)
		}
		l, err := Acquire(t.Context(), n.KV, nil, "a", 2)
		n.Must(err)
		if err := old.Commit(t.Context(), Change{Output: to(Target{Stream: "out"}, "old")}); !errors.Is(err, ErrFenced) {
			t.Errorf("the old lease: %v", err)
		}
		// A copy of the lease repeats the commit, as after a lost response.
		for _, attempt := range []Lease{*l, *l} {
			n.Must(attempt.Commit(t.Context(), Change{Output: to(Target{Stream: "out"}, "new")}))
		}
		time.Sleep(time.Second)
		if got := n.Records("out"); len(got) != 1 || string(got[0].Data) != "new" {
			t.Errorf("output: %q", got)
		}
	})
}

func TestLargeSnapshotIsAtomic(t *testing.T) {
	withLease(t, func(t *testing.T, n *testbroker.Node, l *Lease) {
		reopen := func(want ...[]byte) {
			t.Helper()
			var err error
			l, err = Acquire(t.Context(), n.KV, nil, "a", 2)
			n.Must(err)
			if got, err := l.Log(t.Context()); err != nil || !slices.EqualFunc(got, want, bytes.Equal) {
				t.Fatalf("the log has %d entries that differ from the %d expected; error %v", len(got), len(want), err)
			}
		}
		small, large := []byte("small"), bytes.Repeat([]byte("0123456"), 400_000)
		n.Must(l.Commit(t.Context(), Change{Log: Entries{}.Add(small), Snapshot: true}))
		// The invalid record fails the last transaction, after chunks were written ahead of it.
		if l.Commit(t.Context(), Change{Log: Entries{}.Add(large), Snapshot: true, Output: to(Target{Stream: "out"}, string(large))}) == nil {
			t.Fatal("an oversized record was accepted")
		}
		if reopen(small); len(rows(t, n)) != 2 {
			t.Error("uncommitted chunks remain")
		}
		n.Must(l.Commit(t.Context(), Change{Log: Entries{}.Add(large), Snapshot: true}))
		n.Must(l.Commit(t.Context(), Change{Log: Entries{}.Add(small)}))
		reopen(large, small)
		n.Must(l.Commit(t.Context(), Change{Log: Entries{}.Add(small), Snapshot: true}))
		if reopen(small); len(rows(t, n)) != 2 {
			t.Error("replaced chunks remain")
		}
	})
}

func TestStoredRows(t *testing.T) {
	withLease(t, func(t *testing.T, n *testbroker.Node, l *Lease) {
		l.head.Owner = "O"
		missing := Target{Stream: "missing"}
		n.Must(l.Commit(t.Context(), Change{
			Setup: Entries{}.Add([]byte("S")), Log: Entries{}.Add([]byte("L")), Output: append(to(Target{Queue: "1.1"}, "Q"), to(missing, "E")...),
			Progress: Progress{source.Cursor{Stream: 3, SinceMs: 4, ReadMs: 9, Next: map[uint32]stream.Position{5: 6}}, 7, &Partial{Emitted: map[string]int64{"1.1": 8}}},
		}))
		zero := strings.Repeat("\x00", 8)
		want := []string{
			"head=\x01" + `{"owner":"O","sequence":2,"generation":2,"setup":{"first":0,"next":1},"log":{"first":0,"next":1},` +
				`"progress":{"cursor":{"stream":3,"sinceMs":4,"readMs":9,"next":{"5":6}},"timeMs":7,"partial":{"cursor":{},"emitted":{"1.1":8}}},` +
				`"targets":[{"queue":"1.1"},{"stream":"missing"}],"nextQueued":1}`,
			"l/" + zero + "=\x00\x00\x00\x01L", "n/1.1=" + zero[1:] + "\x05", "q/1.1/" + zero + "=\x00\x00\x00\x01Q", "s/" + zero + "=\x00\x00\x00\x01S",
		}
		if got := rows(t, n); !slices.Equal(got, want) {
			t.Errorf("got  %q\nwant %q", got, want)
		}
		n.Must(l.Delete(t.Context()))
		if bytes, _, err := Backlog(t.Context(), n.KV, "a", missing); err != nil || bytes != 0 || len(rows(t, n)) != 0 {
			t.Errorf("after Delete: %d bytes in the outbox, rows %q, error %v", bytes, rows(t, n), err)
		}
	})
}
