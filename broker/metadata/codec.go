package metadata

import (
	"fmt"

	"github.com/runnel-io/runnel/broker/metadata/internal/fieldcodec"
	"github.com/runnel-io/runnel/internal/lib/varint"
)

// version is the first byte of every command and row.
const version = 1

// codec adds the field types of this package to fieldcodec.Codec.
type codec struct{ fieldcodec.Codec }

func list[T any](f *codec, v *[]T, minBytes int, element func(*T)) {
	fieldcodec.List(&f.Codec, v, minBytes, element)
}

// encode returns the version byte followed by the fields.
func encode(fields func(*codec)) []byte {
	f := codec{fieldcodec.Codec{Out: append(make([]byte, 0, 128), version)}}
	fields(&f)
	return f.Out
}

// decode is the inverse of encode. what names the value in errors.
func decode(b []byte, what string, fields func(*codec)) error {
	f := codec{fieldcodec.Codec{Decoding: true, In: varint.NewReader(b)}}
	if v := f.In.Byte(); v != version {
		return fmt.Errorf("%s has version %d; this binary supports version %d", what, v, version)
	}
	fields(&f)
	switch {
	case f.In.Failed():
		return fmt.Errorf("decode %s: truncated or out of range", what)
	case f.In.Len() > 0:
		return fmt.Errorf("decode %s: %d trailing bytes", what, f.In.Len())
	}
	return nil
}
