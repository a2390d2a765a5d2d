package state

import "unsafe"

// Prefetch brings the given elements into the processor's cache. Go has no prefetch instruction, so
// it reads their first and last bytes. Its result only keeps the compiler from dropping the reads.
//
//go:noinline
func Prefetch[T any](s []T, indexes []uint32) (sum byte) {
	for _, i := range indexes {
		first := unsafe.Pointer(&s[i])
		sum += *(*byte)(first) + *(*byte)(unsafe.Add(first, unsafe.Sizeof(s[i])-1))
	}
	return sum
}

// Prefetch brings the keys with the given hashes into the cache, and returns the ids that they
// probably have, in the same slice. The table must not be empty.
func (k *Keys) Prefetch(hashes []uint32) (ids []uint32) {
	mask := uint32(len(k.slots) - 1)
	homes := make([]uint32, 0, 64)
	for _, hash := range hashes {
		homes = append(homes, hash&mask)
	}
	Prefetch(k.slots, homes)
	ids = hashes[:0]
	for _, hash := range hashes {
		for i := hash & mask; k.slots[i].entryNo != 0; i = (i + 1) & mask {
			if k.slots[i].hash == hash {
				ids = append(ids, k.slots[i].entryNo-1)
				break
			}
		}
	}
	Prefetch(k.entries, ids)
	return ids
}

// PrefetchEnds brings the oldest and newest values of the given queues into the cache.
//
//go:noinline
func PrefetchEnds(queues []Values, indexes []uint32) (sum int64) {
	Prefetch(queues, indexes)
	for _, i := range indexes {
		if q := &queues[i]; q.Len() > 0 {
			sum += q.At(0).Int() + q.At(q.Len()-1).Int()
		}
	}
	return sum
}
