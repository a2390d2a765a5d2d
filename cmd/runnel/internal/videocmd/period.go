package videocmd

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/internal/aws/awsjson"
)

// maxGap is the longest time between two fragments that is not shown as a gap.
const maxGap = time.Second

// maxKeyInterval is how far before a period its key frame is looked for.
const maxKeyInterval = 5 * time.Minute

// The range of producer times.
var minTime, maxTime = time.Unix(0, 0), time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC)

// period is a range of producer time. A zero time leaves that end open.
type period struct{ from, to time.Time }

func timeFlag(cmd *cobra.Command, t *time.Time, name, usage string) {
	cmd.Flags().Func(name, usage, func(text string) error {
		var ok bool
		if *t, ok = remote.ParseTime(text, time.Now()); !ok || t.Before(minTime) || t.After(maxTime) {
			return errors.New("use a time from 1970 to 2099, like 2026-11-26T08:00:00Z, or a duration before now, like 10m")
		}
		return nil
	})
}

func periodFlags(cmd *cobra.Command) *period {
	p := &period{}
	timeFlag(cmd, &p.from, "from", "begin at this producer `TIME`, such as 2026-11-26T08:00:00Z, or 10m for ten minutes ago")
	timeFlag(cmd, &p.to, "to", "end at this producer `TIME`")
	return p
}

// selector selects the fragments that start from one time to another, inclusive.
func selector(from, to time.Time) object {
	return object{"FragmentSelectorType": "PRODUCER_TIMESTAMP", "TimestampRange": object{"StartTimestamp": toSeconds(from), "EndTimestamp": toSeconds(to)}}
}

// recording describes a sequence of fragments.
type recording struct {
	periods   []period // without gaps
	lastStart time.Time
	fragments int
	bytes     int64
	keyless   int  // the fragments before the first that starts with a key frame
	overlaps  bool // several uploads cover the same time
}

func (r *recording) add(p period, bytes int64, keyless bool) {
	last := len(r.periods) - 1
	// Fragments of one upload overlap only a little.
	r.overlaps = r.overlaps || last >= 0 && !keyless && r.periods[last].to.Sub(p.from) > max(p.to.Sub(p.from), minSpan)/2
	if last < 0 || p.from.Sub(r.periods[last].to) > maxGap {
		r.periods = append(r.periods, p)
	} else if p.to.After(r.periods[last].to) {
		r.periods[last].to = p.to
	}
	if !p.from.Equal(r.lastStart) { // playback uses one of the fragments with the same time
		if keyless && r.keyless == r.fragments {
			r.keyless++
		}
		r.fragments++
	}
	r.lastStart, r.bytes = p.from, r.bytes+bytes
}

// recorded describes the fragments that overlap a period and, with fromKey, the earlier ones that are needed
// to decode them. It stops once it has found more than limit.
func (s session) recorded(ctx context.Context, name string, wanted period, fromKey bool, limit int) (found recording, _ error) {
	from, to := cmp.Or(wanted.from, minTime), cmp.Or(wanted.to, maxTime)
	if !from.Before(to) {
		return found, cli.Usage("--from must be earlier than --to")
	}
	// The API selects fragments by their start, which would miss the one that contains from.
	earlier := from.Add(-min(maxKeyInterval, from.Sub(minTime)))
	input := object{"StreamName": name, "MaxResults": 1000, "FragmentSelector": selector(earlier, to)}
	var sinceKey recording // before the period
	for input["NextToken"] != "" && found.fragments <= limit {
		var page struct {
			Fragments []struct {
				ProducerTimestamp                                 float64
				FragmentLengthInMilliseconds, FragmentSizeInBytes int64
				Keyless                                           bool `json:"RunnelStartsWithoutKeyFrame"`
			}
			NextToken string
		}
		if err := s.Call(ctx, awsjson.Video, "ListFragments", input, &page); err != nil {
			return found, err
		}
		for _, f := range page.Fragments { // Runnel lists them in order
			start := fromSeconds(f.ProducerTimestamp)
			end := start.Add(time.Duration(max(f.FragmentLengthInMilliseconds, 1)) * time.Millisecond)
			if !f.Keyless || !fromKey || sinceKey.keyless > 0 {
				sinceKey = recording{}
			}
			switch {
			case !start.Before(to):
			case found.fragments > 0:
				found.add(period{start, end}, f.FragmentSizeInBytes, f.Keyless)
			default:
				if sinceKey.add(period{start, end}, f.FragmentSizeInBytes, f.Keyless); end.After(from) {
					found = sinceKey
				}
			}
		}
		input["NextToken"] = page.NextToken
	}
	return found, nil
}
