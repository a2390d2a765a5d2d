package store

import (
	"testing"
	"testing/synctest"

	"github.com/runnel-io/runnel/stream"
)

func TestSmallRequestsDoNotWaitBehindLargeOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tables := New(Config{MemoryBytes: 32 << 20})
		hold := func(mib int) *Session {
			s := tables.Session(stream.Realm{})
			err := s.Do(t.Context(), func() error {
				for range mib {
					if err := s.memory.use(1 << 20); err != nil {
						return err
					}
				}
				return nil
			})
			if err != nil {
				t.Errorf("a request of %d MiB: %v", mib, err)
			}
			return s
		}
		unread := hold(20)
		go func() { hold(40).Close() }()
		synctest.Wait()
		// These fill the small pool, so the large requests must have left nothing in it.
		small := []*Session{hold(2), hold(2), hold(2), hold(2)}
		served := make(chan *Session, 1)
		go func() { served <- hold(2) }()
		if synctest.Wait(); len(served) > 0 {
			t.Error("small requests exceed their pool")
		}
		for _, s := range small {
			s.Close()
		}
		(<-served).Close()
		unread.Close()
		synctest.Wait()
	})
}
