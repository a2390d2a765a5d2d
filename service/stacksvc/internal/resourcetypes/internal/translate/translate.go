// Package translate converts between properties and an API's members, where they differ in layout or defaults. It makes no calls.
package translate

import (
	"slices"

	"github.com/runnel-io/runnel/service/stacksvc/internal/resourcetypes/internal/props"
)

type object = props.Object

// Renamed returns o with other names for some members, given as pairs of old and new.
func Renamed(o object, pairs ...string) object {
	for pair := range slices.Chunk(pairs, 2) {
		if o.Has(pair[0]) {
			o = o.Omit(pair[0]).With(object{pair[1]: o[pair[0]]})
		}
	}
	return o
}
