package recordgen

import (
	"math/bits"
	"time"
)

// State describes the record that is being generated, and holds the random numbers. Each goroutine
// needs its own. Equal seeds and fields give equal output.
type State struct {
	Number uint64    // of the record, from 0; {{counter}} counts from it
	Time   time.Time // for {{time}}
	Key    string    // for {{key}} and {{perkey}}; at most MaxKeyBytes

	random uint64

	// Consecutive records mostly fall into one second, which is formatted only once.
	second     int64
	secondText []byte
}

// NewState returns a State whose random numbers follow from seed.
func NewState(seed uint64) *State { return &State{random: mix(seed)} }

// draw returns 64 random bits. It is wyrand, which takes one multiplication. States start at random
// places in its cycle of 2^64 numbers, so they do not repeat each other's UUIDs.
func (s *State) draw() uint64 {
	s.random += 0xa0761d6478bd642f
	high, low := bits.Mul64(s.random, s.random^0xe7037ed1a0b428db)
	return high ^ low
}

// below returns a random number from 0 to n-1. Its bias is at most n in 2^64.
func (s *State) below(n uint64) uint64 {
	high, _ := bits.Mul64(s.draw(), n)
	return high
}

// between returns a random number from least to most.
func (s *State) between(least, most int) int {
	if least == most {
		return least
	}
	return least + int(s.below(uint64(most-least)+1))
}

// keyHash is FNV-1a. It is the same in every process, so several load generators agree on the
// values of a {{perkey}} block.
func (s *State) keyHash() uint64 {
	hash := uint64(14695981039346656037)
	for i := range len(s.Key) {
		hash = (hash ^ uint64(s.Key[i])) * 1099511628211
	}
	return hash
}

// mix spreads the differences between similar seeds over all bits.
func mix(v uint64) uint64 {
	high, low := bits.Mul64(v^0x9e3779b97f4a7c15, 0xd1342543de82ef95)
	return high ^ low
}
