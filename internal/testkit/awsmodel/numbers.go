package awsmodel

import (
	"math/big"
	"math/rand/v2"
	"time"
)

// Numbers is a way to choose sequence numbers.
type Numbers int

// The ways to choose sequence numbers.
const (
	// Arbitrary numbers have 1 to 129 digits, and rise by steps of any size. Shards have nothing in common: a
	// child's numbers may be less than its parent's, and two shards may use the same number.
	Arbitrary Numbers = iota
	// Published numbers look like those in AWS's examples. The leading time moves on during a shard's life, and
	// the inner time is up to two seconds before the record was stored.
	Published
	// Counters count the records of each shard from 1, as emulators do.
	Counters
)

const maxDigits = 129

// numbering issues the rising numbers of one shard.
type numbering struct {
	kind  Numbers
	rng   *rand.Rand
	shard int
	last  *big.Int
	// startIsUsed is set once the starting number has been a continuation number. No record can have it then.
	startIsUsed bool

	stepDigits   int   // the usual size of a step of Arbitrary
	lead, serial int64 // of Published
}

func newNumbering(kind Numbers, rng *rand.Rand, shard int, now time.Time) *numbering {
	n := &numbering{kind: kind, rng: rng, shard: shard, last: new(big.Int), lead: now.Unix()}
	switch kind {
	case Arbitrary:
		digits := []int{1, 21, 56, 57, maxDigits, 1 + rng.IntN(maxDigits)}[rng.IntN(6)]
		n.last, n.stepDigits = n.random(digits), 1+rng.IntN(digits)
	case Published:
		n.last = n.published(0, 0)
	case Counters:
	}
	return n
}

// random returns a number with the given count of digits. The first is at most 8, which leaves room to rise.
func (n *numbering) random(digits int) *big.Int {
	text := []byte{byte('1' + n.rng.IntN(8))}
	for len(text) < digits {
		text = append(text, byte('0'+n.rng.IntN(10)))
	}
	value, _ := new(big.Int).SetString(string(text), 10)
	return value
}

func (n *numbering) published(serial, second int64) *big.Int {
	sum := new(big.Int)
	for shift, field := range map[uint]int64{184: 2, 148: n.lead, 144: int64(n.shard % 16), 80: serial, 36: second, 4: int64(n.shard), 0: 2} {
		sum.Or(sum, new(big.Int).Lsh(big.NewInt(field), shift))
	}
	return sum
}

// next returns a greater number than all before it.
func (n *numbering) next(now time.Time) *big.Int {
	switch n.kind {
	case Arbitrary:
		const maxStepDigits = maxDigits - 8 // ten million steps fit above any first number
		digits := []int{1, n.stepDigits, n.stepDigits}[n.rng.IntN(3)]
		if n.rng.IntN(50) == 0 {
			digits = 1 + n.rng.IntN(maxDigits)
		}
		n.last = new(big.Int).Add(n.last, n.random(min(digits, maxStepDigits)))
	case Published:
		if n.rng.IntN(10) == 0 {
			n.lead = max(n.lead, now.Unix())
		}
		n.serial += 1 + n.rng.Int64N(1000)
		n.last = n.published(n.serial, now.Unix()-n.rng.Int64N(3))
	case Counters:
		n.last = new(big.Int).Add(n.last, big.NewInt(1))
	}
	return n.last
}

// between returns a number that follows a record's and belongs to none. Counters have no such number.
func (n *numbering) between(now time.Time) *big.Int {
	if n.kind == Counters {
		return n.last
	}
	return n.next(now)
}

// first returns the number of a shard's first entry, which may be the starting number itself.
func (n *numbering) first(now time.Time) *big.Int {
	if n.kind == Arbitrary && n.rng.IntN(3) == 0 && !n.startIsUsed {
		return n.last
	}
	return n.next(now)
}

// ending returns the shard's ending number.
func (n *numbering) ending(now time.Time) *big.Int {
	if n.kind == Published {
		n.lead = max(n.lead, now.Unix())
		return n.published(1<<63-1, now.Unix())
	}
	if n.rng.IntN(3) == 0 {
		return n.last
	}
	return n.between(now)
}
