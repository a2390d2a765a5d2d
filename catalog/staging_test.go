package catalog

import (
	"context"
	"testing"

	"github.com/runnel-io/runnel/stream"
)

func TestATableAppearsWithItsPartitions(t *testing.T) {
	simulate(t, func(ctx context.Context, f *fixture) {
		create := func() error {
			return f.c.CreateTableWithPartitions(ctx, home, "web", clicks(), []Partition{{Values: []string{"1"}}, {Values: []string{"2"}}})
		}
		observe := func() error {
			set, err := f.c.OpenPartitions(ctx, home, "web", "clicks")
			if err == nil {
				f.expect(set, "1", "2")
			}
			return err
		}
		sweep := func() error {
			if err := observe(); err != nil {
				want(f.t, err, stream.CodeNotFound)
			}
			return f.c.Sweep(ctx)
		}
		for n, more := 0, true; more; n++ {
			must(f.t, f.c.DeleteTable(ctx, home, "web", "clicks"))
			more = f.interrupt(n, sweep, func() { must(f.t, create()) })
			must(f.t, observe())
		}
		must(f.t, f.c.DeleteTable(ctx, home, "web", "clicks"))
		f.backup = true
		want(f.t, create(), stream.CodeUnavailable)
		want(f.t, observe(), stream.CodeNotFound)
		f.expectStored(0, 0)

		f.enabled = false
		must(f.t, create())
		must(f.t, observe())
	})
}
