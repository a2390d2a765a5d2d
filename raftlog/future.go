package raftlog

import (
	"reflect"

	"github.com/hashicorp/raft"
)

// ending makes a future of the library end when the group is gone. The library forgets
// what its goroutines have not taken when it ends, and who waits for one would wait for
// ever: they have the channel that prevents it, but nothing sets it.
func ending(f raft.Future, gone chan struct{}) raft.Future {
	v := reflect.Indirect(reflect.ValueOf(f))
	if v.Kind() != reflect.Struct {
		return f
	}
	if c := v.FieldByName("ShutdownCh"); c.IsValid() && c.CanSet() && c.IsNil() && c.Type() == reflect.TypeOf(gone) {
		c.Set(reflect.ValueOf(gone))
	}
	return f
}
