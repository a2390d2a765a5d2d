package harness

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/binary"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/client"
)

// Source makes numbered records, each with a key of its own. It is safe for concurrent use.
//
// A source must be cheap, because the load generator shares its cores with the servers.
type Source struct {
	// fill sets the data of consecutive records, and writes their numbers where Tally.Count looks for them.
	fill func(records []client.Record, first uint64)
	next atomic.Uint64
}

// Random returns a source of incompressible records of one size, which must be at least 8. The data
// is an AES key stream, which never repeats and costs little more than a copy.
func Random(size int) *Source {
	var key [16]byte
	_, _ = rand.Read(key[:])          // It never fails.
	block, _ := aes.NewCipher(key[:]) // It fails only for a key of another length.
	return &Source{fill: func(records []client.Record, first uint64) {
		var counter [aes.BlockSize]byte
		binary.BigEndian.PutUint64(counter[:], first)
		data := make([]byte, len(records)*size)
		cipher.NewCTR(block, counter[:]).XORKeyStream(data, data)
		for i := range records {
			records[i].Data, data = data[:size:size], data[size:]
			binary.BigEndian.PutUint64(records[i].Data, first+uint64(i))
		}
	}}
}

// Take returns the next records. Nothing overwrites them later, because an asynchronous client keeps them.
func (s *Source) Take(count int) []client.Record {
	first := s.next.Add(uint64(count)) - uint64(count)
	records := make([]client.Record, count)
	s.fill(records, first)

	// All keys share one allocation.
	const prefix, usualDigits = "key-", 9
	text, ends := make([]byte, 0, count*(len(prefix)+usualDigits)), make([]int, count)
	for i := range ends {
		text = strconv.AppendUint(append(text, prefix...), first+uint64(i), 10)
		ends[i] = len(text)
	}
	keys, begin := string(text), 0
	for i, end := range ends {
		records[i].PartitionKey, begin = keys[begin:end], end
	}
	return records
}

// stamp writes into a record when its put was due.
func stamp(data []byte, due time.Time) {
	if isEvent(data) {
		stampEvent(data, due)
	} else {
		binary.BigEndian.PutUint64(data[8:], uint64(due.UnixNano()))
	}
}

// Age returns the time from when the put of a stamped record was due until now. For an event, it is
// rounded to microseconds and must be less than half an hour.
func Age(data []byte, now time.Time) time.Duration {
	if isEvent(data) {
		return eventAge(data, now)
	}
	return now.Sub(time.Unix(0, int64(binary.BigEndian.Uint64(data[8:]))))
}
