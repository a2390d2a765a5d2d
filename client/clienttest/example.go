package clienttest

import (
	"fmt"
	"testing"
)

// Example starts a node for an Example function, which has no testing.TB. Failures panic. The
// caller must close its clients and then call Stop.
func Example(opts ...Option) *Node { return Start(exampleTB{}, opts...) }

// exampleTB has what a Node calls.
type exampleTB struct{ testing.TB }

func (exampleTB) Helper()                      {}
func (exampleTB) Cleanup(func())               {}
func (exampleTB) Fatal(a ...any)               { panic(fmt.Sprint(a...)) }
func (exampleTB) Fatalf(f string, a ...any)    { panic(fmt.Sprintf(f, a...)) }
func (exampleTB) Errorf(f string, args ...any) { panic(fmt.Sprintf(f, args...)) }
