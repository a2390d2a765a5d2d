// Package precompressed carries the frames that a client has sent from the API to the write batcher, so
// that the node need not compress the same records again. They travel in the put's context, beside the
// expanded records. They are only a hint: the batcher uses them only where they equal the records.
package precompressed

import "context"

// Records are consecutive records of a put that arrived compressed.
type Records struct {
	First, Count int    // indexes in the put
	Plain        []byte // each record's key and data
	Frames       []byte // verified to expand to Plain
}

type contextKey struct{}

// With returns a context for the put that contains the records. They must not change until it returns.
func With(ctx context.Context, all []Records) context.Context {
	return context.WithValue(ctx, contextKey{}, all)
}

// From returns what was passed to With, or nil.
func From(ctx context.Context) []Records {
	all, _ := ctx.Value(contextKey{}).([]Records)
	return all
}

// Find returns the element of all that has the given first record and count, or nil.
func Find(all []Records, first, count int) *Records {
	for i := range all {
		if all[i].First == first && all[i].Count == count {
			return &all[i]
		}
	}
	return nil
}
