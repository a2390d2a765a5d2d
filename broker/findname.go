package broker

import (
	"slices"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/stream"
)

// FindName returns the sorted full names of the streams, or delivery streams, that have the given
// plain name in any account and region. It reads this node's copy of the metadata, which may lag.
func (b *Broker) FindName(name string, delivery bool) (matches []string) {
	home := b.account.Realm()
	match := func(full string) {
		if _, plain := home.Split(full); plain == name && !stream.Hidden(full) {
			matches = append(matches, full)
		}
	}
	if delivery {
		for _, d := range b.meta.Deliveries().All() {
			match(d.Name)
		}
	} else {
		b.meta.All(func(s *metadata.Stream) bool {
			match(s.Name)
			return true
		})
	}
	slices.Sort(matches)
	return matches
}
