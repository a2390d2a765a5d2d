// Package opaque holds Pebble's objects without naming their types, to keep builds short.
//
// The compiler instantiates every generic type that it can reach from an imported type, through
// unexported fields and methods too. Pebble's types lead to many, so a *pebble.DB in storage.Store
// would cost every package above storage over a second to compile. The fields and method signatures
// of storage's types therefore use these handles. Unwrapping is a function, because the signature of
// a method would be reachable again. A test in internal/arch checks that nothing leaks.
package opaque

import "github.com/cockroachdb/pebble/v2"

// Handles of Pebble's objects. The zero value of each must not be unwrapped.
type (
	DB     struct{ value any }
	Reader struct{ value any } // a database or a snapshot
	Batch  struct{ value any }
	Iter   struct{ value any }
)

func WrapDB(db *pebble.DB) DB             { return DB{db} }
func WrapReader(r pebble.Reader) Reader   { return Reader{r} }
func WrapBatch(b *pebble.Batch) Batch     { return Batch{b} }
func WrapIter(it *pebble.Iterator) Iter   { return Iter{it} }
func UnwrapDB(db DB) *pebble.DB           { return db.value.(*pebble.DB) }
func UnwrapReader(r Reader) pebble.Reader { return r.value.(pebble.Reader) }
func UnwrapBatch(b Batch) *pebble.Batch   { return b.value.(*pebble.Batch) }
func UnwrapIter(it Iter) *pebble.Iterator { return it.value.(*pebble.Iterator) }
