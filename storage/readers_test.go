package storage

import (
	"errors"
	"testing"
	"time"
)

func TestCloseWaitsForReadsAndRejectsNewOnes(t *testing.T) {
	s, err := Open(Config{Dir: "store", FS: NewCrashableMem()})
	if err != nil {
		t.Fatal(err)
	}
	set(t, s, true, "k", "v")
	it, err := s.NewIter([]byte("k"), nil)
	if err != nil {
		t.Fatal(err)
	}
	closed := make(chan error, 1)
	go func() { closed <- s.Close() }()
	for err = ErrNotFound; errors.Is(err, ErrNotFound); time.Sleep(time.Millisecond) {
		_, _, err = s.Get([]byte("missing"))
	}
	if !errors.Is(err, ErrClosed) {
		t.Errorf("Get returned %v, want ErrClosed", err)
	}
	if !it.First() || string(it.Value()) != "v" {
		t.Errorf("the open iterator cannot read: %v", it.Error())
	}
	if err := errors.Join(it.Close(), <-closed); err != nil {
		t.Fatal(err)
	}
	if _, err := s.NewIter(nil, nil); !errors.Is(err, ErrClosed) {
		t.Errorf("NewIter returned %v, want ErrClosed", err)
	}
}
