package main

import (
	"encoding/binary"
	"math/bits"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

// kafkaPools lets franz-go reuse the memory of records, as Runnel's client does when it lends them.
type kafkaPools struct {
	bytes   slicePool[byte]
	records slicePool[kgo.Record]
}

var (
	_ kgo.PoolDecompressBytes = (*kafkaPools)(nil)
	_ kgo.PoolRecords         = (*kafkaPools)(nil)

	consumerPools kafkaPools
)

// GetDecompressBytes relies on Snappy's blocks, which begin with their expanded size.
func (p *kafkaPools) GetDecompressBytes(compressed []byte, _ kgo.CompressionCodecType) []byte {
	size, _ := binary.Uvarint(compressed)
	return p.bytes.get(int(min(size, 16<<20)))
}

func (p *kafkaPools) PutDecompressBytes(b []byte)   { p.bytes.put(b) }
func (p *kafkaPools) GetRecords(n int) []kgo.Record { return p.records.get(n) }
func (p *kafkaPools) PutRecords(r []kgo.Record)     { p.records.put(r) }

// slicePool has four capacities for each power of two, because franz-go clears a slice's whole capacity.
type slicePool[T any] [4 * bits.UintSize]sync.Pool

func sizeClass(n int) (class, capacity int) {
	shift := max(bits.Len(uint(max(n, 1)-1))-3, 0)
	steps := (max(n, 1)-1)>>shift + 1
	return 4*shift + steps, steps << shift
}

func (p *slicePool[T]) get(n int) []T {
	class, capacity := sizeClass(n)
	if s, ok := p[class].Get().(*[]T); ok {
		return (*s)[:n]
	}
	return make([]T, n, capacity)
}

func (p *slicePool[T]) put(s []T) {
	if class, capacity := sizeClass(cap(s)); capacity == cap(s) {
		p[class].Put(&s)
	}
}
