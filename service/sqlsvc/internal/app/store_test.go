package app

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/runnel-io/runnel/internal/testkit/testbroker"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/stream"
)

func TestLateCompletionsChangeNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := testbroker.Start(t)
		ctx, s, k := t.Context(), NewStore(&service.Env{Broker: n.Broker, KV: n.KV}), Key{realm, "a"}
		request := func(status Status) Summary {
			a, err := s.Update(ctx, k, func(a *Application) error {
				a.Status, a.Generation = status, a.Generation+1
				return nil
			})
			n.Must(err)
			return a.Summary
		}
		expect := func(err error, status Status, reason string) {
			t.Helper()
			n.Must(err)
			if a, err := s.Get(ctx, k); err != nil || a.Status != status || a.StopReason != reason {
				t.Fatalf("got %+v, %v; want %s %q", a, err, status, reason)
			}
		}
		n.Must(s.Create(ctx, &Application{Summary: Summary{Key: k}}))
		first := request(Starting)
		expect(s.Remove(ctx, first), Starting, "")
		expect(s.Started(ctx, first), Running, "")
		second := request(Updating)
		expect(s.Started(ctx, first), Updating, "")
		expect(s.Stopped(ctx, first, "old"), Updating, "")
		expect(s.Stopped(ctx, second, "new"), Ready, "new")
		expect(s.Started(ctx, second), Ready, "new")

		n.Must(s.Remove(ctx, request(Deleting)))
		n.Must(s.Create(ctx, &Application{Summary: Summary{Key: k}}))
		request(Starting) // the same generation as first, but another ID
		expect(s.Stopped(ctx, first, "old"), Starting, "")
	})
}

func TestAccountLimitHoldsAcrossRegions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := testbroker.Start(t)
		ctx, s := t.Context(), NewStore(&service.Env{Broker: n.Broker, KV: n.KV})
		_, err := n.KV.Commit(ctx, Partition, kv.Txn{Add: []kv.Add{{Key: []byte("n/" + realm.Account), Delta: MaxPerAccount - 3}}})
		n.Must(err)
		create := func(account, region string) error {
			return s.Create(ctx, &Application{Summary: Summary{Key: Key{stream.Realm{Account: account, Region: region}, "a"}, Status: Deleting}})
		}
		results := make(chan error, 8)
		for i := range cap(results) {
			go func() { results <- create(realm.Account, fmt.Sprint("region-", i)) }()
		}
		for range cap(results) {
			if err := <-results; stream.CodeOf(err) != stream.CodeLimitExceeded {
				n.Must(err)
			}
		}
		all, err := s.All(ctx)
		if len(all) != 3 {
			t.Fatalf("created %d applications, want 3: %v", len(all), err)
		}
		n.Must(create("999999999999", "other"))
		n.Must(s.Remove(ctx, all[0]))
		n.Must(s.Remove(ctx, all[0]))
		n.Must(create(realm.Account, "freed"))
		if err := create(realm.Account, "full"); stream.CodeOf(err) != stream.CodeLimitExceeded {
			t.Errorf("a repeated removal freed a second place: %v", err)
		}
	})
}
