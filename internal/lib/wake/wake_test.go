package wake

import "testing"

func TestNotificationsAreKeptButDoNotAddUp(t *testing.T) {
	s := New()
	s.Notify()
	s.Notify()
	if len(s) != 1 {
		t.Errorf("%d notifications are pending, want 1", len(s))
	}
}
