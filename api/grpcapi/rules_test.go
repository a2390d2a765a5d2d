package grpcapi

import (
	"path"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"github.com/runnel-io/runnel/stream"
)

// TestEveryMethodHasARule checks that the built-in rules cover each of their services completely, and
// name no method that does not exist. TestEveryPublicMethodIsServed in node covers the whole API.
func TestEveryMethodHasARule(t *testing.T) {
	methods, rules := 0, BuiltinRules(stream.Realm{})
	services := map[string]bool{}
	for method := range rules {
		services[path.Dir(method)] = true
	}
	protoregistry.GlobalFiles.RangeFilesByPackage("runnel.v1", func(f protoreflect.FileDescriptor) bool {
		for i := range f.Services().Len() {
			s := f.Services().Get(i)
			if !services["/"+string(s.FullName())] {
				continue
			}
			for j := range s.Methods().Len() {
				m := s.Methods().Get(j)
				name := "/" + string(s.FullName()) + "/" + string(m.Name())
				r, ok := rules[name]
				methods++
				switch streams := m.IsStreamingClient() || m.IsStreamingServer(); {
				case !ok:
					t.Errorf("%s has no rule: nobody is asked who calls it", name)
				case (r.about == nil) != streams:
					t.Errorf("%s: a call of one message says by its rule what it is about, one of many when it names it", name)
				case streams && r.to != permitted:
					t.Errorf("%s: the gate asks callers of streams for their keys only", name)
				}
			}
		}
		return true
	})
	if methods != len(rules) {
		t.Errorf("%d methods and %d rules", methods, len(rules))
	}
}
