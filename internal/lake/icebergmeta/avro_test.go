package icebergmeta

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"

	"github.com/twmb/avro"
	"github.com/twmb/avro/ocf"
)

const entrySchema = `{"type":"record","name":"e","fields":[{"name":"status","type":"int","field-id":0},{"name":"n","type":["null","long"],"field-id":3},
{"name":"file","field-id":2,"type":{"type":"record","name":"f","fields":[
{"name":"a","type":["null",{"type":"fixed","name":"two","size":2}]},{"name":"b","type":"two"},{"name":"path","type":"string","field-id":100}]}}]}`

func manifest(t testing.TB, options ...ocf.WriterOpt) []byte {
	var file bytes.Buffer
	w, err := ocf.NewWriter(&file, avro.MustParse(entrySchema), append(options, ocf.WithSchema(entrySchema))...)
	if err != nil {
		t.Fatal(err)
	}
	for status, sequence := range []any{int64(3), nil, nil} {
		fields := map[string]any{"a": nil, "b": []byte("xy"), "path": fmt.Sprint("p", status)}
		err = errors.Join(err, w.Encode(map[string]any{"status": status, "n": sequence, "file": fields}))
	}
	if err := errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	return file.Bytes()
}

func TestManifestInEveryCodec(t *testing.T) {
	for _, codec := range []ocf.Codec{ocf.DeflateCodec(1), ocf.SnappyCodec(), ocf.MustZstdCodec(nil, nil)} {
		got := ""
		err := Manifest{sequence: 9}.EachFile(t.Context(), manifest(t, ocf.WithCodec(codec)), func(f *File) error {
			got += fmt.Sprint(f.Location, "@", f.Sequence, " ")
			return nil
		})
		if got != "p0@3 p1@9 " || err != nil {
			t.Errorf("%s: got %s, %v", codec.Name(), got, err)
		}
	}
}

func avroFile(schema string, count int64, block []byte) []byte {
	sized := func(b []byte) []byte { return append(binary.AppendVarint(nil, int64(len(b))), b...) }
	marker := make([]byte, 16)
	return slices.Concat([]byte(AvroMagic+"\x02"), sized([]byte("avro.schema")), sized([]byte(schema)), []byte{0}, marker,
		binary.AppendVarint(nil, count), sized(block), marker)
}

func TestExpansionIsRejected(t *testing.T) {
	for name, file := range map[string][]byte{
		"empty records": avroFile(`{"type":"record","fields":[]}`, 1<<60, nil),
		"nulls":         avroFile(`{"type":"record","fields":[{"type":{"type":"array","items":"null"}}]}`, 1, binary.AppendVarint(nil, 1<<60)),
		"recursion":     avroFile(`{"type":"record","name":"r","fields":[{"type":"r"}]}`, 1, []byte{0}),
	} {
		if err := EachManifest(file, func(Manifest) error { return io.EOF }); !errors.Is(err, errAvro) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if _, err := Expand(bytes.Repeat([]byte("{},"), maxValues+1)); err == nil {
		t.Error("too many JSON values were accepted")
	}
}

func FuzzManifest(f *testing.F) {
	f.Add(manifest(f))
	f.Add(avroFile(`{"type":"record","fields":[{"type":{"type":"array","items":"long"}}]}`, 1, []byte{2, 2, 0}))
	f.Fuzz(func(t *testing.T, content []byte) {
		_ = Manifest{}.EachFile(t.Context(), content, func(file *File) error {
			if lower, upper := file.Bounds(1); len(lower)+len(upper)+len(file.Location) > MaxFileBytes {
				t.Error("an entry is larger than a file may be")
			}
			return nil
		})
	})
}
