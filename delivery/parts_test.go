package delivery

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/processing"
	"github.com/runnel-io/runnel/delivery/setaside"
)

// splitRig delivers through real splitting processors, then a stage and a destination that
// reject the parts that contain certain words.
type splitRig struct {
	*testing.T
	engine *Engine
	aside  *shelf
	to     *picky
	unfit  string // the stage rejects parts that contain it; guarded by to.mu
}

func processor(kind string, nameAndValue ...string) processing.Config {
	c := processing.Config{Type: kind}
	for p := range slices.Chunk(nameAndValue, 2) {
		c.Parameters = append(c.Parameters, processing.Parameter{Name: p[0], Value: p[1]})
	}
	return c
}

func rejecting(word string, again bool) func(string) *destination.Failure {
	return func(data string) *destination.Failure {
		if strings.Contains(data, word) {
			return &destination.Failure{Code: "Bad", Again: again}
		}
		return nil
	}
}

func newSplitRig(t *testing.T, configs []processing.Config, takes func(string) *destination.Failure, data string) *splitRig {
	rig := &splitRig{T: t, to: &picky{takes: takes}, unfit: "unfit"}
	c := newMemoryCluster(t, 1)
	var stop func()
	rig.engine, rig.aside, stop = routed(t, c, rig.to, func(r *Route, aside *shelf) {
		names, err := orders(0).Definition.S3.Namer("orders", 1)
		stages, err2 := processing.New(configs, &processing.Surroundings{})
		if err := errors.Join(err, err2); err != nil {
			t.Error(err)
		}
		r.Failures, r.Stages, r.Parts = setaside.New(archive{aside}, names), append(stages, rig.stage), processing.Parts(configs)
	})
	t.Cleanup(stop)
	c.put(0, data)
	rig.settle(time.Millisecond) // the first attempt
	return rig
}

func (rig *splitRig) settle(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func (rig *splitRig) stage(_ context.Context, in destination.Records, fail func(destination.Failure)) destination.Records {
	return func(yield func(destination.Record, error) bool) {
		for r, err := range in {
			if err == nil && bytes.Contains(r.Data, []byte(rig.unfit)) {
				fail(destination.Failure{Record: r.ID, Kind: destination.KindConversion})
			} else if !yield(r, err) {
				return
			}
		}
	}
}

// retry runs a retry in which the destination rejects one word, and the stage nothing.
func (rig *splitRig) retry(word string) {
	rig.to.mu.Lock()
	rig.unfit = "nothing"
	rig.to.mu.Unlock()
	rig.to.set(rejecting(word, false), nil)
	again(rig.T, rig.engine, setaside.Which{}, false)
}

func (rig *splitRig) expect(arrived, dead string) {
	rig.Helper()
	words := func(all []string) string {
		return strings.Join(slices.Sorted(strings.FieldsSeq(strings.ReplaceAll(strings.Join(all, " "), `"`, ""))), " ")
	}
	rig.to.mu.Lock()
	defer rig.to.mu.Unlock()
	if a, d := words(rig.to.got), words(rig.aside.told(rig.T, "")); a != arrived || d != dead {
		rig.Errorf("arrived %q, dead-lettered %q; want %q and %q", a, d, arrived, dead)
	}
}

func TestRetryDeliversEachPartOnce(t *testing.T) {
	envelope := func(messages ...string) string {
		var b bytes.Buffer
		w := gzip.NewWriter(&b)
		_, err := w.Write([]byte(`{"messageType":"DATA_MESSAGE","logEvents":[{"message":"` + strings.Join(messages, `"},{"message":"`) + `"}]}`))
		if err := errors.Join(err, w.Close()); err != nil {
			t.Fatal(err)
		}
		return b.String()
	}
	logs := []processing.Config{processor("Decompression"), processor("CloudWatchLogProcessing", "DataMessageExtraction", "true")}
	byJSON := processor("RecordDeAggregation", "SubRecordType", "JSON")
	for name, c := range map[string]struct {
		configs []processing.Config
		data    string
	}{
		"JSON":      {[]processing.Config{byJSON}, `"a" "bad1" "unfit" "bad2"`},
		"delimited": {[]processing.Config{processor("RecordDeAggregation", "SubRecordType", "DELIMITED", "Delimiter", "fA==")}, "a|bad1|unfit|bad2"},
		"messages":  {logs, envelope("a", "bad1", "unfit", "bad2")},
		"both":      {append(logs, byJSON), envelope(`\"a\" \"bad1\"`, `\"unfit\" \"bad2\"`)},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				rig := newSplitRig(t, c.configs, rejecting("bad", false), c.data)
				rig.expect("a", "bad1 bad2 unfit")
				rig.retry("bad2")
				rig.expect("a bad1 unfit", "bad2")
				rig.retry("nothing")
				rig.expect("a bad1 bad2 unfit", "")
			})
		})
	}
	t.Run("a message that is not JSON", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			rig := newSplitRig(t, append(logs, byJSON), all, envelope("1 2", "text", "3"))
			rig.retry("nothing")
			rig.expect("1 2 3", "text")
		})
	})
}

// A record of which nothing arrived is dead-lettered as it was put, which is also what every
// error object of earlier releases holds. A retry in which some of it arrives keeps the rest.
func TestRetryOfAWholeRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const data = `"bad1" "bad2"`
		rig := newSplitRig(t, []processing.Config{processor("RecordDeAggregation", "SubRecordType", "JSON")}, rejecting("bad", false), data)
		if got := rig.aside.told(t, ""); !slices.Equal(got, []string{data}) {
			t.Errorf("dead-lettered %q", got)
		}
		rig.retry("bad2")
		rig.expect("bad1", "bad2")
		rig.retry("nothing")
		rig.expect("bad1 bad2", "")
	})
}

// The last attempt fails before the destination has read the records.
func TestPartsThatArrivedBeforeAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rig := newSplitRig(t, []processing.Config{processor("RecordDeAggregation", "SubRecordType", "JSON")}, rejecting("bad", true), `"a" "bad" "unfit"`)
		rig.to.set(all, errors.New("unreachable"))
		rig.settle(5 * time.Minute)
		rig.expect("a", "bad unfit")
	})
}
