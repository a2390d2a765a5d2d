package grpcapi

import (
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"
)

// This file lets a server send a response that it has encoded itself, and learn when gRPC has
// released its memory.

// encodedBuffer returns a response for encodedCodec that calls freed when gRPC no longer needs data. It never does
// so if data is below gRPC's threshold for pooling buffers.
func encodedBuffer(data []byte, freed func()) mem.Buffer {
	return mem.NewBuffer(&data, notifyingPool{freed: freed})
}

type notifyingPool struct {
	mem.NopBufferPool
	freed func()
}

func (p notifyingPool) Put(*[]byte) { p.freed() }

// encodedCodec passes on a mem.Buffer unchanged, and encodes other messages with the codec that it wraps.
type encodedCodec struct{ encoding.CodecV2 }

func (c encodedCodec) Marshal(v any) (mem.BufferSlice, error) {
	if buffer, ok := v.(mem.Buffer); ok {
		return mem.BufferSlice{buffer}, nil
	}
	return c.CodecV2.Marshal(v)
}
