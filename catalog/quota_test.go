package catalog

import (
	"context"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/catalog/internal/partrows"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/stream"
)

func TestAnAccountsPartitionsAreLimitedInBytes(t *testing.T) {
	simulate(t, func(ctx context.Context, f *fixture) {
		set := f.inPages() // 400 KiB
		f.enabled = true
		outdated, err := set.forWriting(ctx)
		must(f.t, err)
		const filler = partrows.MaxAccountBytes - 550<<10
		partition, _ := outdated.LastImport()
		counter := []byte("a/" + home.Account)
		_, err = f.Commit(ctx, partition, kv.Txn{Add: []kv.Add{{Key: counter, Delta: filler}}})
		must(f.t, err)

		large := func(value string) Partition {
			return Partition{Values: []string{value}, Parameters: map[string]string{"padding": strings.Repeat("x", 100<<10)}}
		}
		failed, err := set.create(ctx, []Partition{large("4"), large("5")})
		must(f.t, single(failed, err))
		want(f.t, failed[1], stream.CodeLimitExceeded)
		want(f.t, f.c.UpdatePartition(ctx, home, "web", "clicks", large("3")), stream.CodeLimitExceeded)
		createIn := func(account string) error {
			realm := stream.Realm{Account: account, Region: "ap-south-1"}
			must(f.t, f.c.CreateDatabase(ctx, realm, DatabaseInput{Name: "web"}))
			return f.c.CreateTableWithPartitions(ctx, realm, "web", clicks(), []Partition{large("1")})
		}
		want(f.t, createIn(home.Account), stream.CodeLimitExceeded)
		must(f.t, createIn("999999999999"))

		must(f.t, f.c.UpdatePartition(ctx, home, "web", "clicks", large("1"))) // shrinks it
		must(f.t, single(set.Delete(ctx, [][]string{{"4"}})))
		must(f.t, set.createAll(ctx, []Partition{large("5"), large("6")}))
		for range 2 {
			must(f.t, outdated.Drop(ctx))
			if used, err := f.Get(ctx, partition, counter); err != nil || used.Counter() != filler {
				f.t.Fatalf("%d bytes remain counted, %v", used.Counter()-filler, err)
			}
		}
	})
}
