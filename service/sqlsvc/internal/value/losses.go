package value

import (
	"maps"
	"slices"
)

// Limits of a Losses, whose contents are sent with every report of progress.
const (
	maxCutPlaces      = 50
	maxIgnoredMembers = 20
)

// otherPlaces counts the cuts at the places beyond maxCutPlaces.
const otherPlaces = "other columns"

// Losses describes data that was left out without rejecting its row. The zero value is empty.
// It is not safe for concurrent use.
type Losses struct {
	// Cuts counts the values that were cut to a length, by place, such as `input column "a" VARCHAR(4)`.
	Cuts map[string]int64 `json:"cuts,omitempty"`
	// Ignored holds the paths of the first JSON members that an inferred schema lacks.
	Ignored []string `json:"ignored,omitempty"`
}

// Cut counts a value that was cut at a place.
func (l *Losses) Cut(place string) { l.addCuts(place, 1) }

func (l *Losses) addCuts(place string, n int64) {
	if l.Cuts == nil {
		l.Cuts = map[string]int64{}
	}
	if len(l.Cuts) >= maxCutPlaces && l.Cuts[place] == 0 {
		place = otherPlaces
	}
	l.Cuts[place] += n
}

// Ignore records the path of a member that no column reads.
func (l *Losses) Ignore(path string) {
	if !l.IgnoredIsFull() && !slices.Contains(l.Ignored, path) {
		l.Ignored = append(l.Ignored, path)
	}
}

// IgnoredIsFull reports whether Ignore would record no more paths.
func (l *Losses) IgnoredIsFull() bool { return len(l.Ignored) == maxIgnoredMembers }

// Add adds other to l, which shares no memory with it afterwards.
func (l *Losses) Add(other Losses) {
	if len(other.Cuts) > 0 { // sorting allocates, and most batches lose nothing
		for _, place := range slices.Sorted(maps.Keys(other.Cuts)) {
			l.addCuts(place, other.Cuts[place])
		}
	}
	for _, path := range other.Ignored {
		l.Ignore(path)
	}
}

// Take returns the losses and empties l.
func (l *Losses) Take() (taken Losses) {
	taken, *l = *l, Losses{}
	return taken
}

// CutValues returns the number of values that were cut.
func (l *Losses) CutValues() (n int64) {
	for _, count := range l.Cuts {
		n += count
	}
	return n
}
