package roster

import (
	"encoding/binary"
	"maps"
	"slices"

	"github.com/cespare/xxhash/v2"
)

// view is what one node knows of the others. It is immutable.
type view struct {
	version string
	self    uint64
	others  map[uint64]report // by the hash of the node's ID
}

// newView returns the view after a response. A partial response only adds to the previous view, which
// may be nil, so that a change of the metadata leader moves no work.
func newView(self string, resp response, previous *view) *view {
	v := &view{version: resp.Version, self: hash(self), others: map[uint64]report{}}
	if resp.Version == "" && previous != nil {
		maps.Copy(v.others, previous.others)
	}
	for node, r := range resp.Reports {
		if node != self {
			v.others[hash(node)] = r
		}
	}
	return v
}

// chosen reports whether fewer than members able nodes outrank this one for a consumer group. A draining
// node is chosen only if no other is able.
func (v *view) chosen(group uint64, members int, draining bool) bool {
	own, ahead := score(v.self, group), 0
	for node, r := range v.others {
		if _, declined := slices.BinarySearch(r.Declined, group); declined || r.Unavailable {
			continue
		}
		if score(node, group) > own {
			ahead++
		}
		if draining || ahead >= members {
			return false
		}
	}
	return true
}

// outlook holds what a node knows about the other nodes when it decides whether to join a consumer group.
type outlook struct {
	view     *view // nil until the first response or outageTimeout
	reported *view // the view of the last complete response, which is kept beyond outageTimeout
	cutOff   bool  // see cutOffDetector
}

// chosen reports whether this node should be a member of a consumer group. A node that is cut off can still process
// the shards that it has already started. It therefore remains a member if the last complete response showed no
// other node that can do the work.
func (o outlook) chosen(group uint64, members int, draining bool) bool {
	v := o.view
	if o.cutOff {
		v, draining = o.reported, true
	}
	return v != nil && v.chosen(group, members, draining)
}

// hash and score are part of the peer protocol: nodes that ranked differently could each leave a consumer
// group to the other.
func hash(name string) uint64 { return xxhash.Sum64String(name) }

func score(node, group uint64) uint64 {
	var b [16]byte
	binary.BigEndian.PutUint64(b[:], node)
	binary.BigEndian.PutUint64(b[8:], group)
	return xxhash.Sum64(b[:])
}
