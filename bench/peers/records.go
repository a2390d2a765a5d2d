package main

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync/atomic"
)

// record is what every system is given. The first eight bytes of the data are its number, or,
// if it is JSON, those of its first member.
type record struct {
	key  string
	data []byte
}

func (r record) number() uint64 {
	if r.data[0] == '{' {
		return binary.BigEndian.Uint64(r.data[len(jsonBegin):])
	}
	return binary.BigEndian.Uint64(r.data)
}

// tally counts records, so that those that were acknowledged can be compared with
// those that are there.
type tally struct {
	records int64
	bytes   int64  // of data
	sum     uint64 // of their numbers
}

func (t *tally) count(data []byte) {
	t.records++
	t.bytes += int64(len(data))
	if len(data) >= 8 {
		t.sum += record{data: data}.number()
	}
}

func (t *tally) add(o tally) {
	t.records += o.records
	t.bytes += o.bytes
	t.sum += o.sum
}

func (t tally) same(read tally) error {
	if t != read {
		return fmt.Errorf("%d records of %d bytes (sum %x) were acknowledged, but %d records of %d bytes (sum %x) were read",
			t.records, t.bytes, t.sum, read.records, read.bytes, read.sum)
	}
	return nil
}

// source makes records of random bytes with keys of their own, for any number of callers.
type source struct {
	size  int
	bytes []byte // random; data are pieces of it
	json  bool   // words in JSON
	next  atomic.Uint64
}

const (
	jsonBegin  = `{"id":"`
	jsonMiddle = `","level":"info","path":"/orders/`
	jsonText   = `","text":"`
	jsonEnd    = `"}`
)

// newWords makes records of JSON whose text is words, of which there are a thousand.
func newWords(size int) *source {
	s := &source{size: size, json: true}
	random := rand.New(rand.NewChaCha8([32]byte{}))
	words := make([][]byte, 1000)
	for i := range words {
		words[i] = make([]byte, 3+random.IntN(8), 12)
		for j := range words[i] {
			words[i][j] = 'a' + byte(random.IntN(26))
		}
		words[i] = append(words[i], ' ')
	}
	for len(s.bytes) < sourceBytes+size {
		s.bytes = append(s.bytes, words[random.IntN(len(words))]...)
	}
	return s
}

// words fills a record.
func (s *source) words(data []byte, id uint64) {
	b := fmt.Appendf(data[:0], "%s%08x%s%04d%s", jsonBegin, uint32(id), jsonMiddle, id%1000, jsonText)
	copy(data[len(b):], s.bytes[rand.IntN(sourceBytes):])
	copy(data[len(data)-len(jsonEnd):], jsonEnd)
}

const sourceBytes = 4 << 20

func newSource(size int) *source {
	s := &source{size: size, bytes: make([]byte, sourceBytes+size)}
	_, _ = rand.NewChaCha8([32]byte{}).Read(s.bytes) // it never fails
	return s
}

// take makes count records, which nothing overwrites later: an asynchronous client
// keeps them.
func (s *source) take(count int) []record {
	last := s.next.Add(uint64(count))
	records := make([]record, count)
	data := make([]byte, count*s.size)
	for i := range records {
		id := last - uint64(count) + uint64(i)
		one := data[i*s.size : (i+1)*s.size : (i+1)*s.size]
		if s.json {
			s.words(one, id)
		} else {
			copy(one, s.bytes[rand.IntN(sourceBytes):])
			binary.BigEndian.PutUint64(one, id)
		}
		records[i] = record{key: "key-" + strconv.FormatUint(id, 10), data: one}
	}
	return records
}
