package load

import (
	"crypto/subtle"
	"encoding/binary"
	"math/rand/v2"
	"time"

	"github.com/runnel-io/runnel/client"
)

// Prepared is a source of batches of random data that are allocated before the load begins. Their keys
// and sizes repeat. Their data changes before each reuse, so that a server cannot compress it.
type Prepared struct {
	callers [][]*Batch // each has his own
	next    []int
	stamped bool
	pad     []byte     // random; see scramble
	offsets []rand.PCG // into pad, for each caller
}

const (
	scrambleBytes   = 16 << 10 // half of the pad, which should stay in the CPU cache
	preparedBytes   = 32 << 20 // of all batches, unless each caller then has less than one
	preparedBatches = 1 << 12
	recordOverhead  = 128 // what a record without data takes
)

// LeastBytes is about what the batches of so many callers take: each has one of his own.
func LeastBytes(callers, batch int, sizes Sizes) int64 {
	return int64(float64(callers) * float64(batch) * (sizes.Mean() + recordOverhead))
}

// Prepare makes batches for so many callers. If they are stamped, the data of each record begins with
// the time that it was due, for StampOf: the records are then other ones each time.
func Prepare(callers, batch int, keys Keys, sizes Sizes, stamped bool, seed uint64) *Prepared {
	p := &Prepared{callers: make([][]*Batch, callers), next: make([]int, callers), stamped: stamped}
	random := rand.New(rand.NewPCG(seed, 0))
	each := int(preparedBytes / (float64(batch) * (sizes.Mean() + recordOverhead)))
	each = max(1, min(each, preparedBatches)/callers)
	p.pad, p.offsets = noise(random, 2*scrambleBytes), make([]rand.PCG, callers)
	for i := range p.callers {
		p.offsets[i].Seed(random.Uint64(), random.Uint64())
		for range each {
			p.callers[i] = append(p.callers[i], p.make(random, batch, keys, sizes))
		}
	}
	return p
}

func (p *Prepared) make(random *rand.Rand, batch int, keys Keys, sizes Sizes) *Batch {
	records := make([]client.Record, batch)
	for i := range records {
		size := sizes.Size(random)
		if p.stamped {
			size = max(size, StampBytes)
		}
		records[i] = client.Record{PartitionKey: keys.Key(random), Data: noise(random, size)}
	}
	return NewBatch(records)
}

// noise is bytes that nothing can compress.
func noise(random *rand.Rand, size int) []byte {
	b := make([]byte, 0, size+8)
	for len(b) < size {
		b = binary.LittleEndian.AppendUint64(b, random.Uint64())
	}
	return b[:size]
}

// Each does something with every batch, before the load begins.
func (p *Prepared) Each(do func(*Batch)) {
	for _, mine := range p.callers {
		for _, b := range mine {
			do(b)
		}
	}
}

// Next gives the batches of a caller in turn.
func (p *Prepared) Next(caller int, due time.Time) *Batch {
	mine := p.callers[caller]
	b := mine[p.next[caller]%len(mine)]
	if p.next[caller] >= len(mine) {
		b.Encoded, b.Stamped = nil, true
		for i := range b.Records {
			p.scramble(b.Records[i].Data, &p.offsets[caller])
		}
	}
	p.next[caller]++
	if p.stamped {
		b.Encoded, b.Stamped = nil, true
		for i := range b.Records {
			stamp(b.Records[i].Data, due)
		}
	}
	return b
}

// scramble XORs data with random parts of the pad, which costs about as much as a copy.
func (p *Prepared) scramble(data []byte, offsets *rand.PCG) {
	for len(data) > 0 {
		pad := p.pad[offsets.Uint64()%scrambleBytes:]
		data = data[subtle.XORBytes(data, data, pad):]
	}
}

// StampBytes is how long a stamp is.
const StampBytes = 16

const stampMark = 0x72756e6e656c2e31 // "runnel.1"

func stamp(data []byte, due time.Time) {
	binary.BigEndian.PutUint64(data, stampMark)
	binary.BigEndian.PutUint64(data[8:], uint64(due.UnixNano()))
}

// StampOf is when a record was due to be put, by the clock of who put it.
func StampOf(data []byte) (due time.Time, ok bool) {
	if len(data) < StampBytes || binary.BigEndian.Uint64(data) != stampMark {
		return time.Time{}, false
	}
	return time.Unix(0, int64(binary.BigEndian.Uint64(data[8:]))), true
}
