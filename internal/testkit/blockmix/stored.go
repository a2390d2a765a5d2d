package blockmix

import (
	"errors"
	"fmt"
	"math"

	"github.com/runnel-io/runnel/internal/core/compression"
	"github.com/runnel-io/runnel/internal/core/packdict"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// VectorBytes is a size at which a single record makes its block large enough for frames.Vector.
const VectorBytes = 130 << 10

// Event returns n bytes that do not shrink alone, but share three quarters with all other events.
func Event(seed string, n int) []byte {
	return append(testenv.Noise(seed, n/4), testenv.Noise("event", n-n/4)...)
}

// Events returns records with different keys. A put of them stores dependent blocks if it reaches three
// shards of one group, and gives each less than packdict.MaxBlockBytes.
func Events(seed string, count int) []stream.PutRecord {
	records := make([]stream.PutRecord, count)
	for i := range records {
		name := fmt.Sprint(seed, "-", i)
		records[i] = stream.PutRecord{PartitionKey: name, Data: Event(name, 200)}
	}
	return records
}

// Large returns a record whose block uses frames.Vector.
func Large(seed string) stream.PutRecord {
	return stream.PutRecord{PartitionKey: seed, Data: Data(seed, VectorBytes)}
}

// Stored counts the blocks in the forms of format version 7. Counts cannot tell them: readers get a
// dependent block expanded, and a vector block has the form Fast. Encrypted vector blocks are not counted.
type Stored struct{ Dependent, Vector int }

// Add adds other counts.
func (s *Stored) Add(other Stored) {
	s.Dependent += other.Dependent
	s.Vector += other.Vector
}

// AddRow counts the blocks in a row of a store or of a backup. It ignores other rows, and damaged blocks.
func (s *Stored) AddRow(k, v []byte) {
	if row, err := key.ParseBlock(k); err != nil || !row.IsPack() {
		return
	}
	pack, err := stream.ParsePack(v)
	for i := 0; err == nil && i < pack.Len(); i++ {
		switch b, _ := pack.Block(i); { // the zero Block after an error
		case packdict.Dependent(b):
			s.Dependent++
		case compression.UsesVector(b):
			s.Vector++
		}
	}
}

// Scan counts the blocks of all groups in a store.
func Scan(store storage.Reader) (s Stored, err error) {
	lo, _ := key.AllBlockBounds(0)
	_, hi := key.AllBlockBounds(math.MaxUint32)
	it, err := store.NewIter(lo, hi)
	if err != nil {
		return s, err
	}
	for ok := it.First(); ok && err == nil; ok = it.Next() {
		var v []byte
		v, err = it.ValueAndErr()
		s.AddRow(it.Key(), v)
	}
	return s, errors.Join(err, it.Close())
}

// WantStored returns an error unless a store has blocks of both forms.
func WantStored(store storage.Reader) error {
	s, err := Scan(store)
	if err == nil && min(s.Dependent, s.Vector) == 0 {
		return fmt.Errorf("the store has %d dependent blocks and %d vector blocks, want both", s.Dependent, s.Vector)
	}
	return err
}
