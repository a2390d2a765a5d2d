package grpcapi

import (
	"bytes"
	"context"
	"errors"
	"testing"

	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"

	"github.com/runnel-io/runnel/broker"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// deliveryPutter is a broker that only takes puts.
type deliveryPutter struct {
	Deliveries

	put func([]broker.PutRecord) ([]broker.PutResult, error)
}

func (d deliveryPutter) PutDelivery(_ context.Context, _ string, records []broker.PutRecord) ([]broker.PutResult, error) {
	return d.put(records)
}

func TestPutDeliveryReusesBuffersOnlyAfterSuccess(t *testing.T) {
	data, unknown := bytes.Repeat([]byte("x"), 4<<10), stream.Errorf(stream.CodeUnknownOutcome, "timed out")
	for name, c := range map[string]struct{ ofRecord, ofCall error }{"stored": {}, "failed record": {ofRecord: unknown}, "failed call": {ofCall: unknown}, "kept": {}} {
		freed := false
		decode := func(into any) error {
			encoded, err := proto.Marshal(&runnelv1.PutDeliveryRequest{Name: "d", Records: [][]byte{data}})
			if err != nil {
				return err
			}
			received := mem.BufferSlice{encodedBuffer(encoded, func() { freed = true })}
			defer received.Free()
			return wire.Codec().Unmarshal(received, into)
		}
		service := &deliveryService{cfg: DeliveriesConfig{ReuseRecords: name != "kept"}, broker: deliveryPutter{put: func(records []broker.PutRecord) ([]broker.PutResult, error) {
			if freed || !bytes.Equal(records[0].Data, data) {
				t.Errorf("%s: the broker got a record that was freed or changed", name)
			}
			return []broker.PutResult{{Err: c.ofRecord}}, c.ofCall
		}}}
		_, err := handlePutDelivery(service, t.Context(), decode, nil)
		if (err == nil) != (c.ofCall == nil) || freed != (name == "stored") {
			t.Errorf("%s: freed is %t: %v", name, freed, err)
		}
	}
}

func TestPutDeliveryWorksWithTheDefaultCodec(t *testing.T) {
	codec := encoding.GetCodecV2("proto")
	decode := func(into any) error {
		encoded, err := codec.Marshal(&runnelv1.PutDeliveryRequest{Name: "d", Records: [][]byte{[]byte("x")}})
		return errors.Join(err, codec.Unmarshal(encoded, into))
	}
	service := &deliveryService{broker: deliveryPutter{put: func(records []broker.PutRecord) ([]broker.PutResult, error) {
		return []broker.PutResult{{Sequence: stream.Sequence{Position: stream.Position(records[0].Data[0])}}}, nil
	}}}
	answer, err := handlePutDelivery(service, t.Context(), decode, nil)
	if err != nil {
		t.Fatal(err)
	}
	var resp runnelv1.PutDeliveryResponse
	encoded, err := codec.Marshal(answer)
	if err = errors.Join(err, codec.Unmarshal(encoded, &resp)); err != nil || len(resp.GetResults()) != 1 || resp.GetResults()[0].GetSequence().GetPosition() != 'x' {
		t.Errorf("got %v, %v", &resp, err)
	}
}
