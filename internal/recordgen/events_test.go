package recordgen

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"strconv"
	"testing"
	"time"
)

// nextEvent appends the next event of one of 100,000 users.
func nextEvent(dst []byte, s *State, users []string) []byte {
	s.Number++
	s.Time, s.Key = s.Time.Add(700*time.Microsecond), users[s.below(uint64(len(users)))]
	return Events().Append(dst, s)
}

func newUsers() []string {
	users := make([]string, 100_000)
	for i := range users {
		users[i] = "key-" + strconv.FormatInt(int64(i), 36)
	}
	return users
}

// Measurements of compression rely on the ratio, so a change of the template must not move it far.
func TestEventsAreJSONAndCompressModerately(t *testing.T) {
	const count = 2000
	s, users, types := NewState(1), newUsers(), map[string]int{}
	s.Time = testTime
	var all []byte
	for range count {
		text := nextEvent(nil, s, users)
		var event struct {
			Type string
			Time time.Time
			User struct{ ID string }
		}
		if err := json.Unmarshal(text, &event); err != nil || event.User.ID != s.Key || !event.Time.Equal(s.Time) || bytes.Contains(text, []byte("\n")) {
			t.Fatalf("%s: %v", text, err)
		}
		types[event.Type]++
		all = append(append(all, text...), '\n')
	}
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	if _, err := w.Write(all); err != nil || w.Close() != nil {
		t.Fatal(err)
	}
	size, ratio := len(all)/count, float64(len(all))/float64(packed.Len())
	t.Logf("%d bytes per event, %.1f times smaller with gzip", size, ratio)
	if len(types) != 5 || size < 500 || size > 600 || ratio < 5 || ratio > 9 {
		t.Errorf("the events have the types %v, %d bytes on average and a gzip ratio of %.1f", types, size, ratio)
	}
}

func TestEventsAllocateNothing(t *testing.T) {
	s, users, buffer := NewState(1), newUsers(), make([]byte, 0, Events().MaxBytes())
	if n := testing.AllocsPerRun(1000, func() { nextEvent(buffer, s, users) }); n != 0 {
		t.Errorf("%v allocations per event", n)
	}
}

func BenchmarkEvents(b *testing.B) {
	s, users := NewState(1), newUsers()
	s.Time = testTime
	var buffer []byte
	for b.Loop() {
		buffer = nextEvent(buffer[:0], s, users)
	}
}
