package packing

import (
	"bytes"
	"io"
	"slices"
	"testing"

	"github.com/klauspost/compress/zstd"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/stream"
)

func TestDecompressReversesCompress(t *testing.T) {
	for name, data := range map[string][]byte{
		"the marker":            mark,
		"the marker and a byte": append(slices.Clone(mark), 1),
		"compressed data":       Compress(make([]byte, 1000)),
		"the largest record":    make([]byte, stream.MaxRecordBytes),
		"more than a record":    make([]byte, stream.MaxRecordBytes+1),
	} {
		if got, err := Decompress(Compress(data)); err != nil || !bytes.Equal(got, data) {
			t.Errorf("%s: %d bytes became %d, %v", name, len(data), len(got), err)
		}
	}
}

func TestPlainDecoderReadsCompressedData(t *testing.T) {
	data := bytes.Repeat([]byte("text"), 1000)
	compressed := Compress(data)
	decoder, err := zstd.NewReader(bytes.NewReader(compressed))
	if err != nil {
		t.Fatal(err)
	}
	defer decoder.Close()
	if got, err := io.ReadAll(decoder); err != nil || !bytes.Equal(got, data) || len(compressed) >= len(data) {
		t.Errorf("%d bytes were decoded to %d, %v", len(compressed), len(got), err)
	}
	if got, err := Decompress(compressed[len(mark):]); err != nil || !bytes.Equal(got, compressed[len(mark):]) {
		t.Errorf("zstd without the marker was changed: %v", err)
	}
}

func TestOpenFailsIfAPartIsCorrupt(t *testing.T) {
	data := Join([]client.Record{{PartitionKey: "a"}, {PartitionKey: "b", Data: append(slices.Clone(mark), "no frame"...)}})
	if _, err := Open(client.StoredRecord{Data: data}); stream.CodeOf(err) != stream.CodeCorrupt {
		t.Errorf("got %v", err)
	}
}
