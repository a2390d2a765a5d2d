package snapshot

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"reflect"
	"testing"

	"github.com/runnel-io/runnel/storage"
)

var someKept = []storage.Span{{Lo: []byte("a"), Hi: []byte("bc")}, {Lo: []byte("x"), Hi: []byte("y")}}

// The bytes are those of docs/internals/formats/snapshot.md.
func TestOffer(t *testing.T) {
	b := encodeOffer(someKept)
	if got := hex.EncodeToString(b); got != "01"+"010061"+"02006263"+"010078"+"010079" {
		t.Errorf("encoded as %s", got)
	}
	if got, err := decodeOffer(b); err != nil || !reflect.DeepEqual(got, someKept) {
		t.Errorf("decoded as %s, %v", got, err)
	}
	for name, b := range map[string][]byte{
		"nothing":         nil,
		"no span":         b[:1],
		"cut off":         b[:len(b)-1],
		"half a span":     b[:4],
		"another version": append([]byte{2}, b[1:]...),
		"out of order":    encodeOffer([]storage.Span{someKept[1], someKept[0]}),
		"an empty span":   encodeOffer([]storage.Span{{Lo: []byte("a"), Hi: []byte("a")}}),
	} {
		if got, err := decodeOffer(b); err == nil {
			t.Errorf("%s: decoded as %s", name, got)
		}
	}
}

func TestGapsEndWithTheirContext(t *testing.T) {
	s := open(t, storage.NewCrashableMem())
	tables, err := s.NewTables("gaps")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = tables.Discard() }()
	p := &Spool{store: NewStore(Config{Group: group, Store: s}, State{}, State{}), tables: tables}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := p.clear(ctx, someKept); !errors.Is(err, context.Canceled) {
		t.Errorf("it ends with %v", err)
	}
}

// A stream says what it leaves out, under its checksum.
func TestStreamThatLeavesOut(t *testing.T) {
	var b bytes.Buffer
	if err := (&encoder{to: &b}).begin(group, State{Index: 1, Term: 1}, someKept); err != nil {
		t.Fatal(err)
	}
	d := &decoder{from: bytes.NewReader(b.Bytes())}
	if _, err := d.begin(group); err != nil || !reflect.DeepEqual(d.kept, someKept) {
		t.Fatalf("it leaves out %s, %v", d.kept, err)
	}
	for bit := range 8 * b.Len() {
		flipped := bytes.Clone(b.Bytes())
		flipped[bit/8] ^= 1 << (bit % 8)
		if _, err := (&decoder{from: bytes.NewReader(flipped)}).begin(group); !errors.Is(err, ErrStream) {
			t.Errorf("bit %d: %v", bit, err)
		}
	}
}
