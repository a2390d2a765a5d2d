package playback

import (
	"fmt"
	"testing"

	"github.com/runnel-io/runnel/service/videosvc/internal/store"
)

func TestTimeline(t *testing.T) {
	const key, continues = 1, 2
	// A fragment is its time, duration and flags. A segment is its place, after "|" if it has a marker.
	for name, c := range map[string]struct {
		fragments [][3]int64
		want      string
	}{
		"jitter and gaps":             {[][3]int64{{0, 1000, key}, {1050, 1000, key | continues}, {2200, 1000, key | continues}, {9000, 1000, key | continues}}, " 0 1050 | 2200 | 3200"},
		"reconnection within a GOP":   {[][3]int64{{0, 1000, key}, {900, 1000, 0}}, " 0 900"},
		"restart without a key frame": {[][3]int64{{9000, 1000, key}, {0, 1000, 0}, {1000, 1000, continues}, {2000, 1000, key | continues}}, " 0 | 1000"},
		"pause within a GOP":          {[][3]int64{{0, 1000, key}, {60_000, 1000, continues}}, " 0 1000"},
		"time lapse":                  {[][3]int64{{0, 0, key}, {3000, 0, key | continues}}, " 0 | 3000"},
	} {
		var fragments []store.Fragment
		for i, f := range c.fragments {
			fragments = append(fragments, store.Fragment{Ordinal: int64(i), Media: store.Media{
				ProducerMs: f[0], DurationMs: f[1], VideoToMs: f[1], KeyFrame: f[2]&key != 0, HasKeyFrame: f[2]&key != 0, Continues: f[2]&continues != 0,
			}})
		}
		got := ""
		for _, s := range arrange(&session{Discontinuity: "ON_DISCONTINUITY"}, fragments) {
			if s.Discontinuous {
				got += " |"
			}
			got += fmt.Sprint(" ", s.AtMs-originMs)
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestSegmentAcrossADropoutHasTheTimeOfItsFirstFrame(t *testing.T) {
	f := store.Fragment{Media: store.Media{ProducerMs: 17_000, FirstMs: -15_000, DurationMs: 1000, HasKeyFrame: true}}
	var s session
	s.By = store.ProducerTime
	if got := arrange(&s, []store.Fragment{f})[0]; got.TimeMs != 2000 || got.DurationMs != 16_000 {
		t.Errorf("the segment has %d ms from %d", got.DurationMs, got.TimeMs)
	}
}
