package stream

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"math"
	"slices"
	"strings"
	"sync"
	"testing"

	"pgregory.net/rapid"
)

var testShard = ShardID{Stream: 3, Index: 5}

func testKey(number uint32, fill byte) *DataKey {
	return NewDataKey(number, [DataKeySize]byte(bytes.Repeat([]byte{fill}, DataKeySize)), rand.Reader)
}

func seal(t interface{ Fatal(...any) }, k *DataKey) *Seal {
	s, err := k.Seal()
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestSealedRoundTrip(t *testing.T) {
	key := testKey(2, 7)
	rapid.Check(t, func(t *rapid.T) {
		records := rapid.SliceOfN(genRecord(), 1, 30).Draw(t, "records")
		h := genHeader().Draw(t, "header")
		prefix := rapid.SliceOf(rapid.Byte()).Draw(t, "prefix")
		b := AppendSealedBlock(slices.Clone(prefix), h, records, testShard, seal(t, key))
		if !bytes.HasPrefix(b, prefix) || len(b)-len(prefix) != BlockSize(records)+SealOverhead {
			t.Fatalf("appended %d bytes to %d, not %d", len(b)-len(prefix), len(prefix), BlockSize(records)+SealOverhead)
		}
		block, err := ParseStoredBlock(b[len(prefix):])
		if err != nil {
			t.Fatal(err)
		}
		if !block.Sealed() || !block.Encrypted() || block.KeyNumber() != 2 {
			t.Fatal("it does not say that it is sealed with key 2")
		}
		for range block.All() {
			t.Fatal("a sealed block yields a record")
		}
		opened, err := key.Open(block, testShard)
		if err != nil {
			t.Fatal(err)
		}
		plain, err := ParseBlock(AppendBlock(nil, h, records))
		if err != nil {
			t.Fatal(err)
		}
		if opened.Header() != plain.Header() || block.Header() != plain.Header() || opened.Sealed() || !opened.Encrypted() || opened.KeyNumber() != 2 {
			t.Fatalf("opened is %+v, want %+v", opened.Header(), plain.Header())
		}
		var got []Record
		for _, r := range opened.All() {
			got = append(got, r)
		}
		if !sameRecords(got, records) {
			t.Fatal("other records")
		}
		if again, err := ParseBlock(opened.Encoded()); err != nil || !again.Encrypted() {
			t.Fatalf("what is opened does not cross the wire: %v", err)
		}
	})
}

var twoRecords = []Record{{PartitionKey: "k", Data: []byte("ab")}, {Data: []byte("c")}}

// The example that docs/internals/formats/block.md draws.
func TestSealedBlockBytes(t *testing.T) {
	key := NewDataKey(1, [DataKeySize]byte{}, bytes.NewReader(make([]byte, saltSize)))
	got := AppendSealedBlock(nil, BlockHeader{First: 7, ArrivedMs: 1000}, twoRecords, ShardID{Stream: 1}, seal(t, key))
	head := "01010000" + "02000000" + "0700000000000000" + "e803000000000000" + "0400000000000000" + "01000000"
	if text := hex.EncodeToString(got); text[:len(head)] != head || len(got) != 64+6*2+4+16+4 {
		t.Errorf("got  %s\nwant %s...", text, head)
	}
	if text := hex.EncodeToString(got[36:]); text != "0726875e"+strings.Repeat("00", saltSize+8)+
		"db0fbc638b5261d992b9042daacc9a9e"+"864ee3dca75ceaf70e1521c5f42ba078"+"f24b8c6c" {
		t.Errorf("check, salt, count, records, tag and sum are %s", text)
	}
}

func TestFlippedBitsOfSealedBlocksAreFoundWithoutKey(t *testing.T) {
	b := AppendSealedBlock(nil, BlockHeader{First: 7, ArrivedMs: 1000}, twoRecords, testShard, seal(t, testKey(1, 1)))
	for bit := range len(b) * 8 {
		b[bit/8] ^= 1 << (bit % 8)
		if _, err := ParseStoredBlock(b); CodeOf(err) != CodeCorrupt || err == nil {
			t.Errorf("bit %d: %v", bit, err)
		}
		b[bit/8] ^= 1 << (bit % 8)
	}
	for n := range b {
		if _, err := ParseStoredBlock(b[:n]); CodeOf(err) != CodeCorrupt || err == nil {
			t.Errorf("cut after %d bytes: %v", n, err)
		}
	}
}

// Who changes a block and its checksum is noticed when it is opened, if he has
// not made a wrong block of it before.
func TestChangedSealedBlocksDoNotOpen(t *testing.T) {
	key := testKey(1, 1)
	b := AppendSealedBlock(nil, BlockHeader{First: 7, ArrivedMs: 1000}, twoRecords, testShard, seal(t, key))
	for at := range len(b) - blockSumSize {
		changed := slices.Clone(b)
		changed[at] ^= 1
		block, err := ParseStoredBlock(sealed(changed))
		if err != nil || !block.Sealed() {
			continue
		}
		_, err = key.Open(block, testShard)
		if other := at >= 32 && at < 56; errors.Is(err, ErrOtherKey) != other || !other && CodeOf(err) != CodeCorrupt {
			t.Errorf("byte %d: %v", at, err)
		}
	}
	block, err := ParseStoredBlock(b)
	if err != nil {
		t.Fatal(err)
	}
	for what, open := range map[string]struct {
		key   *DataKey
		shard ShardID
		code  Code
	}{
		"another shard":   {key, ShardID{Stream: 3, Index: 6}, CodeCorrupt},
		"another stream":  {key, ShardID{Stream: 4, Index: 5}, CodeCorrupt},
		"another secret":  {testKey(1, 2), testShard, CodeKeyInvalidState},
		"another number":  {testKey(2, 1), testShard, CodeKeyInvalidState},
		"the right place": {key, testShard, CodeInternal},
	} {
		if _, err := open.key.Open(block, open.shard); CodeOf(err) != open.code || (err == nil) != (open.code == CodeInternal) {
			t.Errorf("%s: %v", what, err)
		}
	}
}

func TestSealedAndOpenedBlocksStayWhereTheyBelong(t *testing.T) {
	key := testKey(1, 1)
	b := AppendSealedBlock(nil, BlockHeader{First: 7}, twoRecords, testShard, seal(t, key))
	if _, err := ParseBlock(b); CodeOf(err) != CodeCorrupt || err == nil {
		t.Errorf("a reader takes a sealed block: %v", err)
	}
	block, err := ParseStoredBlock(b)
	if err != nil {
		t.Fatal(err)
	}
	opened, err := key.Open(block, testShard)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := ParseStoredBlock(opened.Encoded()); CodeOf(err) != CodeCorrupt || err == nil {
		t.Errorf("an opened block may be stored: %v", err)
	}
}

func TestParseStoredBlockRefusesStructure(t *testing.T) {
	for what, change := range map[string]func(b []byte) []byte{
		"no records":   func(b []byte) []byte { binary.LittleEndian.PutUint32(b[4:], 0); return b },
		"more records": func(b []byte) []byte { b[4]++; return b },
		"more bytes":   func(b []byte) []byte { b[24]++; return b },
		"bytes that wrap around": func(b []byte) []byte {
			binary.LittleEndian.PutUint32(b[4:], 3)
			binary.LittleEndian.PutUint64(b[24:], math.MaxUint64-1)
			return b
		},
		"no key":      func(b []byte) []byte { b[32] = 0; return b },
		"header only": func(b []byte) []byte { return b[:50] },
	} {
		b := AppendSealedBlock(nil, BlockHeader{First: 7}, twoRecords, testShard, seal(t, testKey(1, 1)))
		if _, err := ParseStoredBlock(sealed(change(b))); CodeOf(err) != CodeCorrupt || err == nil {
			t.Errorf("%s: %v", what, err)
		}
	}
}

// No two blocks have the same salt and count, whoever seals them with one data key:
// callers of one process, or another process that has the same secret.
func TestNoNonceIsUsedTwice(t *testing.T) {
	var mu sync.Mutex
	seen := map[[24]byte]bool{}
	var all sync.WaitGroup
	for range 3 {
		key := testKey(1, 1)
		for range 4 {
			all.Go(func() {
				for range 200 {
					s, err := key.Seal()
					if err != nil {
						t.Error(err)
						return
					}
					b := AppendSealedBlock(nil, BlockHeader{First: 7}, twoRecords, testShard, s)
					mu.Lock()
					if nonce := [24]byte(b[40:64]); seen[nonce] {
						t.Errorf("%x again", nonce)
					} else {
						seen[nonce] = true
					}
					mu.Unlock()
				}
			})
		}
	}
	all.Wait()
}

func TestSaltIsReplacedInTime(t *testing.T) {
	key := testKey(1, 1)
	first := seal(t, key)
	if seal(t, key) != first {
		t.Error("the salt changes without need")
	}
	first.bytes.Store(saltBytes)
	if second := seal(t, key); second.salt == first.salt || seal(t, key) != second {
		t.Error("the salt was not replaced once")
	}
	if _, err := NewDataKey(1, [DataKeySize]byte{}, bytes.NewReader(nil)).Seal(); err == nil {
		t.Error("seals without randomness")
	}
}

func TestSealingAllocations(t *testing.T) {
	records := benchRecords()
	buf := make([]byte, 0, BlockSize(records)+SealOverhead)
	s := seal(t, testKey(1, 1))
	if n := testing.AllocsPerRun(10, func() { AppendSealedBlock(buf, BlockHeader{First: 7}, records, testShard, s) }); n > 0 {
		t.Errorf("sealing allocates %v times", n)
	}
}

func BenchmarkAppendSealedBlock(b *testing.B) {
	records := benchRecords()
	buf := make([]byte, 0, BlockSize(records)+SealOverhead)
	s := seal(b, testKey(1, 1))
	b.SetBytes(int64(cap(buf)))
	b.ReportAllocs()
	for b.Loop() {
		AppendSealedBlock(buf, BlockHeader{First: 1}, records, testShard, s)
	}
}

func BenchmarkOpenBlock(b *testing.B) {
	key := testKey(1, 1)
	block, err := ParseStoredBlock(AppendSealedBlock(nil, BlockHeader{First: 1}, benchRecords(), testShard, seal(b, key)))
	if err != nil {
		b.Fatal(err)
	}
	b.SetBytes(int64(len(block.Encoded())))
	b.ReportAllocs()
	for b.Loop() {
		if _, err := key.Open(block, testShard); err != nil {
			b.Fatal(err)
		}
	}
}
