package dispatch

import (
	"bytes"
	"testing"

	"github.com/runnel-io/runnel/internal/testkit/testbroker"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/queuesvc/internal/ledger"
	"github.com/runnel-io/runnel/stream"
)

func TestStateLargerThanAPageReachesAStandby(t *testing.T) {
	simulate(t, 1, func(t *testing.T, f *fixture) {
		check := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		const n = kv.MaxPageItems + 100
		c := testbroker.NewCopy(t, f.m.cfg.Broker, "copy", 1, false)
		source, standby := Queue{ID: 100, Stream: c.ID}, Queue{ID: 200, Stream: c.ID, Mirrored: true}
		l := ledger.New(ledger.Keys(source.ID))
		l.MaxReceives, l.ClockMs = 1, 1
		for i := range stream.Position(n) {
			l.Deliver(l.Grant(1), 0, (i+1)*300, 1) // each in a row of its own
			if l.Advance(l.ClockMs+5, 1); i%1000 == 0 || i == n-1 {
				_, err := f.m.cfg.KV.Commit(t.Context(), ledger.Keys(source.ID).Partition(), l.Flush())
				check(err)
			}
		}
		want, err := f.m.Export(t.Context(), source)
		check(err)
		state, err := ledger.ParseImage(ledger.Keys(standby.ID), want)
		check(err)
		check(f.m.Import(t.Context(), standby, state))
		got, err := f.m.Export(t.Context(), standby)
		check(err)
		if stats, err := f.m.Stats(t.Context(), standby); stats.Dead != n || !bytes.Equal(got, want) {
			t.Errorf("the standby has %d of %d bytes, and %+v, %v", len(got), len(want), stats, err)
		}
		c.Promote()
		if err := f.m.Import(t.Context(), standby, state.Before(nil)); stream.CodeOf(err) != stream.CodeFenced {
			t.Errorf("an import after the promotion returned %v", err)
		}
	})
}
