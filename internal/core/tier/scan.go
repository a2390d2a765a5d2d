package tier

import (
	"cmp"
	"context"

	"github.com/runnel-io/runnel/stream"
)

// Verify downloads an object and checks every byte of it.
func Verify(ctx context.Context, store Source, ref Ref) error {
	return Scan(ctx, store, ref, func(stream.ShardID, stream.Block, uint64) error { return nil })
}

// Tally counts the records of an object, and those that can be read.
type Tally struct{ Records, Intact uint64 }

// Survey is like Verify, but continues after a corrupt page, to count the records that can still be read.
// The counts are 0 if the index is unreadable.
func Survey(ctx context.Context, store Source, ref Ref) (t Tally, damaged error) {
	x, err := readIndex(ctx, store, ref)
	if err != nil {
		return t, err
	}
	for _, c := range x.chunks {
		t.Records += uint64(c.records)
	}
	d := download{store: store, name: ref.Name, end: ref.indexOffset()}
	defer d.close()
	var loaded contents
	var buffer []byte
	for p := (page{}); p.to < len(x.chunks); {
		p = x.pageOf(p.to)
		stored := loaded.prepare(p, &buffer)
		if err := d.read(ctx, stored); err != nil {
			return t, err
		}
		if err := loaded.parse(x, p, stored); err != nil {
			damaged = cmp.Or(damaged, corrupt(ref.Name, err))
			continue
		}
		for _, c := range x.chunks[p.from:p.to] {
			t.Intact += uint64(c.records)
		}
	}
	return t, damaged
}

// Check verifies only an object's index, with one small request. It shows that the object exists and
// is the one that ref describes.
func Check(ctx context.Context, store Source, ref Ref) error {
	_, err := readIndex(ctx, store, ref)
	return err
}

// Scan calls each for every block of an object, in the order of shards and positions. A block has been
// verified, and is valid only during the call. Scan holds one page at a time and uses no cache.
func Scan(ctx context.Context, store Source, ref Ref, each func(id stream.ShardID, b stream.Block, before uint64) error) error {
	x, err := readIndex(ctx, store, ref)
	if err != nil {
		return err
	}
	d := download{store: store, name: ref.Name, end: ref.indexOffset()}
	defer d.close()
	var (
		loaded contents
		buffer []byte
		p      page
	)
	for i, c := range x.chunks {
		if i == p.to {
			p = x.pageOf(i)
			stored := loaded.prepare(p, &buffer)
			if err := d.read(ctx, stored); err != nil {
				return err
			}
			if err := loaded.parse(x, p, stored); err != nil {
				return corrupt(ref.Name, err)
			}
		}
		for _, b := range loaded.chunk(i - p.from) {
			if err := each(stream.ShardID{Stream: x.stream, Index: c.shard}, b, c.before); err != nil {
				return err
			}
			c.before += uint64(b.Header().Count)
		}
	}
	return nil
}

func readIndex(ctx context.Context, store Source, ref Ref) (*index, error) {
	x, _, err := readEncodedIndex(ctx, store, ref)
	return x, err
}

// readEncodedIndex also returns the index as it is stored.
func readEncodedIndex(ctx context.Context, store Source, ref Ref) (*index, []byte, error) {
	if store == nil {
		return nil, nil, errNoStore(ref.Name)
	}
	if err := ref.validate(); err != nil {
		return nil, nil, corrupt(ref.Name, err)
	}
	d := download{store: store, name: ref.Name, offset: ref.indexOffset(), end: ref.Bytes}
	defer d.close()
	b := make([]byte, ref.IndexBytes)
	if err := d.read(ctx, b); err != nil {
		return nil, nil, err
	}
	x, err := parseIndex(b, ref)
	if err != nil {
		return nil, nil, corrupt(ref.Name, err)
	}
	return x, b, nil
}
