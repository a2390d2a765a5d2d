package runnelsource

import (
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/runnel-io/runnel/internal/lib/bufpool"
	mirrorv1 "github.com/runnel-io/runnel/proto/mirror/v1"
	"github.com/runnel-io/runnel/stream"
)

// Both sides handle ReadResponse.blocks themselves, which saves each a copy of all records.
const blocksField = 1

// encodeResponse returns a buffer from bufpool.
func encodeResponse(resp *mirrorv1.ReadResponse, blocks []stream.ReadBlock) (buf *[]byte, err error) {
	size := 0
	for _, b := range blocks {
		size += encodedSize(b)
	}
	buf = bufpool.Pool{}.Get(protowire.SizeTag(blocksField) + protowire.SizeBytes(size) + proto.Size(resp))
	out := protowire.AppendVarint(protowire.AppendTag((*buf)[:0], blocksField, protowire.BytesType), uint64(size))
	for _, b := range blocks {
		out = appendBlock(out, b)
	}
	*buf, err = proto.MarshalOptions{}.MarshalAppend(out, resp)
	return buf, err
}

type pageCodec struct{ encoding.CodecV2 }

func (c pageCodec) Unmarshal(data mem.BufferSlice, v any) error {
	resp, ok := v.(*mirrorv1.ReadResponse)
	if !ok {
		return c.CodecV2.Unmarshal(data, v)
	}
	msg := data.Materialize()
	resp.Reset()
	if field, kind, n := protowire.ConsumeTag(msg); field == blocksField && kind == protowire.BytesType {
		if blocks, size := protowire.ConsumeBytes(msg[n:]); size >= 0 {
			resp.Blocks, msg = blocks, msg[n+size:]
		}
	}
	return proto.UnmarshalOptions{Merge: true}.Unmarshal(msg, resp)
}
