package node

import (
	"maps"
	"slices"
	"sync"

	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
)

// damages is the first damage that was found in what is stored of each group. What is sound is served on;
// whoever watches the node is told to look. Any goroutine may use it; the zero value has none.
type damages struct {
	mu sync.Mutex
	of map[uint32]error
}

func (d *damages) note(group uint32, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.of == nil {
		d.of = map[uint32]error{}
	}
	if d.of[group] == nil {
		d.of[group] = err
	}
}

// forget is for a replica that was removed.
func (d *damages) forget(group uint32) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.of, group)
}

// first is that of the lowest group, nil if there is none.
func (d *damages) first() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.of) == 0 {
		return nil
	}
	return d.of[slices.Min(slices.Collect(maps.Keys(d.of)))]
}

// corrupted hears of damage in a file. If it concerns one group only, others take
// over what this node has of it.
func (n *Node) corrupted(err *storage.CorruptionError) {
	group, ok := key.GroupOf(err.Start)
	if last, same := key.GroupOf(err.End); !ok || !same || group != last {
		n.damages.note(raftlog.MetadataGroup, err) // like that, it is mended only with the whole node
		return
	}
	n.damages.note(group, err)
	if b := n.open.Load(); b != nil {
		go b.Quarantine(group, err) // the store must not be called back
	}
}
