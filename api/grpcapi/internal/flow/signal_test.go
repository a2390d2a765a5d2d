package flow

import (
	"testing"
	"testing/synctest"
)

func TestSignal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s Signal
		c, called := make(chan struct{}), make(chan struct{}, 3)
		call := func() { called <- struct{}{} }
		s.AfterClose(c, call)()
		defer s.AfterClose(c, call)()
		if synctest.Wait(); len(called) != 0 {
			t.Fatal("a function was called before the channel was closed")
		}
		close(c)
		defer s.AfterClose(c, call)()
		if synctest.Wait(); len(called) != 2 {
			t.Errorf("%d calls, want 2", len(called))
		}
	})
}
