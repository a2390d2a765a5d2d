package mirrorcmd

import (
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// view returns a message for --output json. Unlike protojson it writes 64-bit integers as numbers, as the
// other commands do, so that scripts can compare them.
func view[M proto.Message](m M) any { return messageView(m.ProtoReflect()) }

func messageView(m protoreflect.Message) map[string]any {
	if !m.IsValid() {
		return nil
	}
	members, fields := map[string]any{}, m.Descriptor().Fields()
	for i := range fields.Len() {
		field := fields.Get(i)
		members[field.JSONName()] = valueView(field, m.Get(field))
	}
	return members
}

func valueView(field protoreflect.FieldDescriptor, value protoreflect.Value) any {
	switch v := value.Interface().(type) {
	case protoreflect.List:
		items := make([]any, v.Len())
		for i := range items {
			items[i] = valueView(field, v.Get(i))
		}
		return items
	case protoreflect.Message:
		return messageView(v)
	case protoreflect.EnumNumber:
		if known := field.Enum().Values().ByNumber(v); known != nil {
			return strings.TrimPrefix(string(known.Name()), statePrefix)
		}
	}
	return value.Interface()
}
