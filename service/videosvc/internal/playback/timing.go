package playback

import (
	"math"
	"slices"
	"time"
)

func ticks(d time.Duration, rate int64) int64 { return int64(math.Round(d.Seconds() * float64(rate))) }

// shown returns the presentation times in rising order.
func (t *track) shown() []int64 {
	times := make([]int64, len(t.samples))
	for i, s := range t.samples {
		times[i] = s.pts
	}
	slices.Sort(times)
	return times
}

// frameTicks estimates how long a frame lasts, for the frames at either end.
func (t *track) frameTicks(shown []int64) int64 {
	switch n := len(shown); {
	case t.step > 0:
		return min(t.step, 10*t.rate)
	case n > 1:
		return (shown[n-1] - shown[0]) / int64(n-1)
	}
	return t.rate / 25
}

// setDecodingTimes gives each sample the time at its index. One more time ends the last sample.
func (t *track) setDecodingTimes(times []int64) {
	times[0] = max(times[0], 0)
	for i := range t.samples {
		times[i+1] = max(times[i+1], times[i]+1)
		t.samples[i].dts, t.samples[i].duration = times[i], uint32(times[i+1]-times[i])
	}
}

// timeAudio undoes Matroska's rounding to milliseconds, which players would take for gaps and overlaps.
func (t *track) timeAudio() {
	times := make([]int64, 1, len(t.samples)+1)
	for i, s := range t.samples {
		laced := i > 0 && s.pts == t.samples[i-1].pts // such frames have no time of their own
		if drift := s.pts - times[i]; i == 0 || !laced && max(drift, -drift) > t.rate/500 {
			times[i] = s.pts
		}
		times = append(times, times[i]+t.step)
	}
	t.setDecodingTimes(times)
	for i := range t.samples {
		t.samples[i].pts = times[i]
	}
}

// timeClip derives decoding times, which Matroska lacks, for a whole track: the nth frame is decoded when
// the nth picture is shown. MP4 allows the negative offsets that B-frames then have.
func (t *track) timeClip() {
	if !t.codec.IsVideo() {
		t.timeAudio()
	} else if shown := t.shown(); len(shown) > 0 {
		t.setDecodingTimes(append(shown, shown[len(shown)-1]+t.frameTicks(shown)))
	}
}

// timeSegment derives decoding times without knowing the frames that follow: the nth frame is decoded when
// picture n-lag is shown. No later frame can change that, so segments that are built separately fit
// together wherever they were cut, and no frame is shown before it is decoded.
//
// earlier has the presentation times of the preceding frames. The times that it lacks are made up, close
// together if crowded says that other video ends just before.
func (t *track) timeSegment(earlier []int64, crowded bool) {
	if !t.codec.IsVideo() || len(t.samples) == 0 {
		t.timeClip()
		return
	}
	shown := append(t.shown(), earlier...)
	slices.Sort(shown)
	lag := t.reorder
	for i, s := range t.samples { // in case the header understates it
		for at := len(earlier) + i; lag <= at && lag < maxReorder && shown[at-lag] > s.pts; {
			lag++
		}
	}
	if lag == 0 {
		t.timeClip()
		return
	}
	lag++ // so that the end of the last sample is known too
	step := t.frameTicks(shown)
	if step = min(step, originMs*t.rate/1000/int64(lag+1)); crowded {
		step = t.rate / 1000
	}
	times := make([]int64, lag, lag+len(shown))
	for i := range times {
		times[i] = shown[0] - int64(lag-i)*step
	}
	t.setDecodingTimes(append(times, shown...)[len(earlier):])
}
