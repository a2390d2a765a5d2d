package resource

import (
	"context"

	"github.com/runnel-io/runnel/stream"
)

// matchingBatch is how many resources a filtered listing holds in memory besides its result.
const matchingBatch = 200

func (c *collection[T]) Matching(ctx context.Context, of stream.Realm, page Page, name func(*T) string, keep func(*T) bool, parents ...string) (found []*T, next string, err error) {
	for batch := (Page{After: page.After, Limit: matchingBatch}); ; {
		var some []*T
		if some, batch.After, err = c.List(ctx, of, batch, parents...); err != nil {
			return nil, "", err
		}
		for _, v := range some {
			if !keep(v) {
				continue
			}
			if len(found) == page.Limit {
				return found, name(found[len(found)-1]), nil
			}
			found = append(found, v)
		}
		if batch.After == "" {
			return found, "", nil
		}
	}
}

func (c *collection[T]) Visit(ctx context.Context, visit func(*T) error) error {
	for batch := (Page{Limit: matchingBatch}); ; {
		some, next, _, err := c.list(ctx, []byte(c.def.Kind+"/"), batch)
		for i := 0; i < len(some) && err == nil; i++ {
			err = visit(some[i])
		}
		if batch.After = next; next == "" || err != nil {
			return err
		}
	}
}
