package grpcapi

import (
	"context"
	"errors"

	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// oversizeCodec lets a unary request with too many elements fail as a validation error. gRPC
// reports every error of a codec as Internal. So this codec leaves such a request empty, except
// for the error's text in an unknown field, and rejectOversize returns it before any handler runs.
type oversizeCodec struct{ encoding.CodecV2 }

// errorField is a field number that no message uses.
const errorField = protowire.MaxValidNumber

func (c oversizeCodec) Unmarshal(data mem.BufferSlice, v any) error {
	err := c.CodecV2.Unmarshal(data, v)
	tooMany, ok := errors.AsType[*stream.Error](err)
	if !ok {
		return err
	}
	m, ok := v.(proto.Message)
	if !ok || streamed(m.ProtoReflect().Descriptor()) {
		return err
	}
	m.ProtoReflect().SetUnknown(protowire.AppendString(protowire.AppendTag(nil, errorField, protowire.BytesType), tooMany.Message))
	return nil
}

// streamed reports whether d is the input of a streaming method, which unary interceptors do not see.
func streamed(d protoreflect.MessageDescriptor) bool {
	services := d.ParentFile().Services()
	for i := range services.Len() {
		methods := services.Get(i).Methods()
		for j := range methods.Len() {
			if m := methods.Get(j); m.Input() == d && (m.IsStreamingClient() || m.IsStreamingServer()) {
				return true
			}
		}
	}
	return false
}

// rejectOversize is the unary interceptor that returns the error that oversizeCodec recorded.
func rejectOversize(ctx context.Context, req any, _ *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
	if m, ok := req.(proto.Message); ok {
		unknown := m.ProtoReflect().GetUnknown()
		if number, _, n := protowire.ConsumeTag(unknown); number == errorField {
			text, _ := protowire.ConsumeString(unknown[n:])
			return nil, wire.Status(stream.Errorf(stream.CodeValidation, "%.300s", text))
		}
	}
	return handle(ctx, req)
}
