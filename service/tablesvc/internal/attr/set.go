package attr

import (
	"slices"

	"github.com/runnel-io/runnel/internal/lib/varint"
)

// newSet returns a set of the given payloads, which must be ascending. Sets are never empty, so the
// result is absent if there are no members.
func newSet(t Type, members []string) Value {
	if len(members) == 0 {
		return Value{}
	}
	var payload []byte
	for _, member := range members {
		payload = varint.AppendSized(payload, member)
	}
	return Value{t, string(payload)}
}

func (v Value) appendMembers(dst []string) []string {
	for _, member := range v.Children() {
		dst = append(dst, member.payload)
	}
	return dst
}

// Union returns the members of a and b, which must be sets of one type.
func Union(a, b Value) Value {
	members := b.appendMembers(a.appendMembers(nil))
	slices.Sort(members)
	return newSet(a.typ, slices.Compact(members))
}

// Difference returns the members of a that are not in b, or an absent value if there are none.
// Both must be sets of one type.
func Difference(a, b Value) Value {
	members, removed := a.appendMembers(nil), reader{rest: b.payload}
	kept, next := members[:0], removed.bytes()
	for _, member := range members {
		for next < member && removed.rest != "" {
			next = removed.bytes()
		}
		if next != member {
			kept = append(kept, member)
		}
	}
	return newSet(a.typ, kept)
}
