package delivery

import (
	"bytes"
	"context"
	"io"
	"iter"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/setaside"
	"github.com/runnel-io/runnel/stream"
)

// archive is a shelf that can be read.
type archive struct{ *shelf }

func (a archive) List(_ context.Context, prefix, after string) iter.Seq2[string, error] {
	a.mu.Lock()
	defer a.mu.Unlock()
	names := slices.Sorted(maps.Keys(a.objects))
	return func(yield func(string, error) bool) {
		for _, name := range names {
			if strings.HasPrefix(name, prefix) && name > after && !yield(name, nil) {
				return
			}
		}
	}
}

func (a archive) Open(_ context.Context, name string) (io.ReadCloser, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return io.NopCloser(bytes.NewReader([]byte(a.objects[name]))), nil
}

func (a archive) Remove(_ context.Context, name string) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.objects, name)
	return nil
}

// again delivers again what is set aside, and adds up what came of it.
func again(t *testing.T, e *Engine, which setaside.Which, look bool) (records, failed int) {
	t.Helper()
	for {
		out, err := e.DeliverAgain(t.Context(), "orders", 1, which, look)
		if err != nil {
			t.Fatal(err)
		}
		if out.Object == "" {
			return records, failed
		}
		records, failed, which.After = records+out.Records, failed+out.Failed, out.Object
	}
}

func TestDeliverAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		refuses := func(begin string) func(string) *destination.Failure {
			return func(data string) *destination.Failure {
				if strings.HasPrefix(data, begin) {
					return &destination.Failure{Code: "Bad"}
				}
				return nil
			}
		}
		c, p := newMemoryCluster(t, 1), &picky{takes: refuses("BAD")}
		e, aside, stop := routed(t, c, p, func(r *Route, aside *shelf) {
			names, err := orders(0).Definition.S3.Namer("orders", 1)
			if err != nil {
				t.Error(err)
			}
			r.Failures = setaside.New(archive{aside}, names)
			r.Stages = []destination.Stage{upper}
		})
		defer stop()
		for _, data := range []string{"a", "bad 1", "unfit", "bad 2"} {
			c.put(0, data)
		}
		synctest.Wait()
		time.Sleep(time.Second)
		synctest.Wait()
		samples := e.Status()[0].Samples
		if len(samples) != 3 || !slices.ContainsFunc(samples, func(s Sample) bool { return string(s.Data) == "bad 1" && s.Code == "Bad" && s.Record != "" }) {
			t.Errorf("samples %+v", samples)
		}
		if records, _ := again(t, e, setaside.Which{}, true); records != 3 || len(p.got) != 1 {
			t.Errorf("%d records were counted, %q have arrived", records, p.got)
		}
		if records, _ := again(t, e, setaside.Which{Since: time.Now().Add(time.Hour)}, true); records != 0 {
			t.Errorf("%d records arrived in the future", records)
		}
		if records, failed := again(t, e, setaside.Which{}, false); records != 3 || failed != 3 {
			t.Errorf("of %d records %d failed again", records, failed)
		}
		p.set(refuses("BAD 2"), nil)
		again(t, e, setaside.Which{Kind: "picky-failed"}, false)
		if got := aside.told(t, ""); !slices.Equal(got, []string{"bad 2", "unfit"}) || !slices.Equal(p.got, []string{"A", "BAD 1"}) {
			t.Errorf("%q are set aside, %q have arrived", got, p.got)
		}
	})
}

// Who updates a delivery stream and has it deliver again at once means the new version.
func TestDeliverAgainWaitsForItsVersion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, _, stop := routed(t, newMemoryCluster(t, 1), &picky{}, func(r *Route, aside *shelf) {
			names, err := orders(0).Definition.S3.Namer("orders", 1)
			if err != nil {
				t.Error(err)
			}
			r.Failures = setaside.New(archive{aside}, names)
		})
		defer stop()
		synctest.Wait()
		deliver := func() error {
			_, err := e.DeliverAgain(t.Context(), "orders", 2, setaside.Which{}, false)
			return err
		}
		if err := deliver(); stream.CodeOf(err) != stream.CodeUnavailable {
			t.Errorf("by a version that never comes: %v", err)
		}
		updated := orders(0)
		updated.Version = 2
		time.AfterFunc(time.Second, func() { e.cfg.Streams.(*fixed).set(updated) })
		if err := deliver(); err != nil {
			t.Error(err)
		}
	})
}

func TestRetryReportsLinesThatANamesakeMayOwn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster, aside, s := newMemoryCluster(t, 1), newShelf(t), expanding(1, processor("Decompression"))
		cluster.put(0, "not gzip") // its line gets no region, because the route has no owner
		e, of, stop := startExpanding(cluster, &scale{t: t}, aside, 0, s)
		defer stop()
		time.Sleep(10 * time.Minute)
		home := stream.Realm{Account: "000000000000", Region: "us-east-1"}
		for bucket, ambiguous := range map[string]bool{s.Definition.S3.Bucket: true, "another": false} {
			other := expanding(1)
			other.ID, other.From, other.Definition.S3.Bucket = s.ID+1, "unused", bucket
			other.Name = home.Full(stream.Realm{Account: home.Account, Region: "eu-west-1"}, s.Name)
			of.mu.Lock()
			of.streams = []Stream{s, other} // without a signal, so that the engine does not run it
			of.mu.Unlock()
			out, err := e.DeliverAgain(t.Context(), s.Name, 1, setaside.Which{}, true)
			if err != nil || out.Records != 1 || (out.Failed == 1) != ambiguous || strings.Contains(out.Reason, other.Name) != ambiguous {
				t.Errorf("with a namesake in bucket %s: %+v, %v", bucket, out, err)
			}
		}
	})
}
