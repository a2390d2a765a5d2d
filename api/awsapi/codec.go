package awsapi

import (
	"hash/crc32"
	"sync"

	"github.com/runnel-io/runnel/api/awsapi/cbor11"
	"github.com/runnel-io/runnel/api/awsapi/internal/query"
	"github.com/runnel-io/runnel/api/awsapi/json11"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/sink"
)

const (
	typeJSON10 = "application/x-amz-json-1.0"
	typeJSON11 = "application/x-amz-json-1.1"
	typeCBOR11 = "application/x-amz-cbor-1.1"
	typeJSON   = "application/json"
	typeForm   = "application/x-www-form-urlencoded"
)

// codec is an encoding of bodies. An answer has that of its request.
type codec struct {
	media    string
	decode   func(body []byte, s *shape.Shape, a *shape.Arena) (v shape.Value, mismatch string, err error)
	encoders sync.Pool // of *encoder
}

// encoder writes replies into a Buffer.
type encoder struct {
	*sink.Buffer
	encode func(shape.Reply)
}

// encoderBuffer is how long an answer is sent in one piece; a longer one is measured
// and then sent piece by piece, so that it never lies in memory as a whole.
const encoderBuffer = 64 << 10

var (
	jsonCodec   = newJSONCodec(typeJSON11)
	json10Codec = newJSONCodec(typeJSON10)
	restCodec   = newJSONCodec(typeJSON)
	xmlCodec    = &codec{media: "text/xml", encoders: sync.Pool{New: func() any {
		e := query.NewEncoder(encoderBuffer)
		return &encoder{&e.Buffer, e.Encode}
	}}}
	rpcCodec = &codec{media: "application/cbor", decode: cbor11.DecodeV2, encoders: sync.Pool{New: func() any {
		e := cbor11.NewEncoder(nil, encoderBuffer)
		return &encoder{&e.Buffer, e.EncodeV2}
	}}}
	cborCodec = &codec{media: typeCBOR11, decode: cbor11.Decode, encoders: sync.Pool{New: func() any {
		e := cbor11.NewEncoder(nil, encoderBuffer)
		return &encoder{&e.Buffer, e.Encode}
	}}}
)

func newJSONCodec(media string) *codec {
	return &codec{media: media, decode: json11.Decode, encoders: sync.Pool{New: func() any {
		e := json11.NewEncoder(nil, encoderBuffer)
		return &encoder{&e.Buffer, e.Encode}
	}}}
}

// codecOf returns the codec that the protocol JSON11 has for a media type, or nil.
func codecOf(media string) *codec {
	switch media {
	case typeJSON11:
		return jsonCodec
	case typeCBOR11:
		return cborCodec
	}
	return nil
}

// measured encodes reply as far as the buffer holds it, and measures it. The encoder must
// be put back.
func (c *codec) measured(reply shape.Reply) *encoder {
	e := c.encoders.Get().(*encoder)
	e.Measure()
	e.encode(reply)
	return e
}

func (c *codec) put(e *encoder) {
	e.Measure() // lets go of whom it wrote to
	c.encoders.Put(e)
}

// checksum returns the CRC-32 of the reply that e has measured. A long reply is encoded once more
// for it, so that it is never in memory as a whole.
func (c *codec) checksum(e *encoder, reply shape.Reply) uint32 {
	if whole, ok := e.Whole(); ok {
		return crc32.ChecksumIEEE(whole)
	}
	sum, second := crc32.NewIEEE(), c.encoders.Get().(*encoder)
	defer c.put(second)
	second.Stream(sum)
	second.encode(reply)
	_ = second.Flush() // a hash accepts every write
	return sum.Sum32()
}
