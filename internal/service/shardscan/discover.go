package shardscan

import (
	"iter"

	"github.com/runnel-io/runnel/broker/metadata"
)

// Readable returns the shards that can have records. It leaves out those that a reshard has only planned.
func Readable(s *metadata.Stream) iter.Seq[*metadata.Shard] {
	return func(yield func(*metadata.Shard) bool) {
		for _, sh := range s.Shards() {
			if sh.Phase != metadata.Planned && !yield(sh) {
				return
			}
		}
	}
}
