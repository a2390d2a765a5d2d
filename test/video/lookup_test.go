//go:build faults && linux

package video

import (
	"errors"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/test/internal/videoclient"
)

// minute is the number of fragments that a lookup finds.
const minute = 60

// BenchmarkLookup lists a random minute in a day of one-second fragments, and in a tenth of that, each
// on a node of its own. A cold lookup is the first after a restart with an empty page cache.
// "of-short" should not exceed 2.
func BenchmarkLookup(b *testing.B) {
	runnel, day := processes.Runnel(b), testenv.Size(2000, 86_400)
	short, long := newHistory(b, runnel, day/10), newHistory(b, runnel, day)
	for _, state := range []string{"warm", "cold"} {
		for _, clock := range []string{videoclient.ProducerTime, videoclient.ServerTime} {
			f, lookups := figures{}, 200
			if state == "cold" {
				lookups = testenv.Size(1, 7)
			}
			for range rounds {
				var ms [2][]float64
				for range lookups {
					for i, h := range []history{short, long} {
						if state == "cold" {
							h.restartCold(b)
						}
						ms[i] = append(ms[i], h.findMinute(b, clock))
					}
				}
				f.add("short-ms", percentile(ms[0], 50))
				f.add("long-ms", percentile(ms[1], 50))
				f.add("of-short", percentile(ms[1], 50)/percentile(ms[0], 50))
			}
			b.Run(state+"/"+clock, f.report)
		}
	}
}

type history struct {
	node      *processes.Node
	stream    videoclient.Stream
	fragments []videoclient.Listed
}

func newHistory(b *testing.B, runnel processes.Program, fragments int) history {
	h := history{node: processes.StartDev(b, runnel)}
	h.stream = create(b, h.node, "history")
	up, err := h.stream.Upload(b.Context())
	must(b, err)
	next := footage(int(time.Second/frameInterval), 40)
	must(b, together(2, func(role int) (err error) {
		for i := 0; i < fragments && err == nil; i++ {
			if role == 0 {
				_, err = up.Write(next())
			} else {
				_, err = up.Persisted()
			}
		}
		return err
	}))
	must(b, up.Close())
	if h.fragments, err = h.stream.List(b.Context(), videoclient.ServerTime); len(h.fragments) != fragments {
		b.Fatalf("%d of %d fragments are listed (%v)", len(h.fragments), fragments, err)
	}
	return h
}

// findMinute returns the milliseconds that a lookup takes.
func (h history) findMinute(b *testing.B, clock string) float64 {
	timeOf := func(f videoclient.Listed) float64 {
		if clock == videoclient.ServerTime {
			return f.ServerTimestamp
		}
		return f.ProducerTimestamp
	}
	// The history arrived faster than real time, so a minute of server time is the span of 60 fragments.
	want := h.fragments[rand.IntN(len(h.fragments)-minute):][:minute]
	request := videoclient.Members{"MaxResults": minute, "FragmentSelector": videoclient.Range(clock, timeOf(want[0]), timeOf(want[minute-1]))}
	var page videoclient.Page
	began := time.Now()
	must(b, h.stream.Call(b.Context(), "/listFragments", request, &page))
	ms := msSince(began)
	if len(page.Fragments) != minute || timeOf(page.Fragments[0]) != timeOf(want[0]) {
		b.Fatalf("%v found %v", request, page.Fragments)
	}
	return ms
}

func (h history) restartCold(b *testing.B) {
	h.node.Stop()
	must(b, filepath.WalkDir(h.node.Dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		return errors.Join(f.Sync(), unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED), f.Close())
	}))
	h.node.Start()
	// This opens the connection without reading the index.
	must(b, h.stream.Call(b.Context(), "/describeStream", videoclient.Members{}, &videoclient.Members{}))
}
