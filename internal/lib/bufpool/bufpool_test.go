package bufpool

import "testing"

func TestBuffersFitWhateverWasReturned(t *testing.T) {
	var p Pool
	lengths := []int{0, 10 << 20, 2 << 20, 3 << 20}
	for _, size := range sizes {
		lengths = append(lengths, size-1, size, size+1)
	}
	for range 2 {
		for _, length := range lengths {
			p.Put(new(make([]byte, max(length-1, 0))))
			b := p.Get(length)
			if len(*b) != length || cap(*b) > max(2*length, 4<<10) {
				t.Fatalf("Get(%d) has length %d and capacity %d", length, len(*b), cap(*b))
			}
			*b = (*b)[:0]
			p.Put(b)
		}
	}
}
