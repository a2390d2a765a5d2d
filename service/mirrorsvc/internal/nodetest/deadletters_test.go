package nodetest

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/backup/restore"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/node"
)

// hook is an HTTP destination that rejects the records that begin with a prefix.
type hook struct {
	mu      sync.Mutex
	rejects string
	lines   []string
}

func (h *hook) RoundTrip(r *http.Request) (*http.Response, error) {
	var body struct {
		RequestID string
		Records   []struct{ Data []byte }
	}
	if err := json.NewDecoder(r.Body).Decode(&body); err != nil {
		return nil, err
	}
	resp := &http.Response{
		StatusCode: http.StatusOK, Header: http.Header{"Content-Type": {"application/json"}},
		Body: io.NopCloser(strings.NewReader(fmt.Sprintf(`{"requestId": %q, "timestamp": 1}`, body.RequestID))),
	}
	var lines []string
	for _, record := range body.Records {
		if lines = append(lines, strings.TrimSpace(string(record.Data))); strings.HasPrefix(string(record.Data), h.rejects) {
			resp.StatusCode = http.StatusRequestEntityTooLarge // delivery halves the request until it finds the record
			return resp, nil
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.lines = append(h.lines, lines...)
	return resp, nil
}

func (h *hook) has(want ...[]string) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	return sameLines(h.lines, want...)
}

// withoutBuckets configures a node without --delivery-to that delivers to h.
func (h *hook) withoutBuckets(cfg *node.Config) {
	cfg.Delivery.OwnBuckets, cfg.Delivery.HTTP = true, &http.Client{Transport: h}
}

func (s *consumerSite) addHook(name, more string) {
	s.t.Helper()
	s.check(s.client.CreateDeliveryTo(s.ctx, name, "orders", `{"HttpEndpointDestinationConfiguration": {`+more+`
		"EndpointConfiguration": {"Url": "http://hook.test/"}, "BufferingHints": {"SizeInMBs": 1, "IntervalInSeconds": 0}}}`))
}

// hasLetters checks the dead letters of a delivery stream, which must all be in the cluster.
func (s *consumerSite) hasLetters(name string, want ...[]string) error {
	var lines []string
	for l, err := range s.client.DeadLetters(s.ctx, name) {
		if err != nil {
			return err
		}
		lines = append(lines, l.Bucket+strings.TrimSpace(string(l.Data)))
	}
	return sameLines(lines, want...)
}

func TestStandbyWithoutBucketStorage(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		h := &hook{rejects: "bad"}
		a, b := w.consumerSite(1, h.withoutBuckets), w.consumerSite(3, h.withoutBuckets)
		a.createOrders()
		a.addHook("cluster", "")
		a.addHook("bucket", `"S3Configuration": {"BucketARN": "arn:aws:s3:::lake", "RoleARN": "arn:aws:iam::000000000000:role/r"},`)
		b.mirror("standby", a.site, "orders")
		first := a.putLines("first")
		w.await("the source delivers", func() error { return h.has(first, first) })
		before := a.putLines("bad-before")
		w.await("the source dead-letters", func() error { return a.hasLetters("cluster", before) })
		w.awaitEqual(a.site, b.site, "orders")
		b.promote("standby", false)
		b.awaitState("standby", statePromoted)

		second, after := b.putLines("second"), b.putLines("bad-after")
		w.await("the standby delivers", func() error { return h.has(first, first, second, second) })
		for _, name := range []string{"cluster", "bucket"} {
			w.await("the standby has only its own dead letters", func() error { return b.hasLetters(name, after) })
		}
		w.check(a.hasLetters("cluster", before))
	})
}

func TestDeadLettersAreRestored(t *testing.T) {
	dir, backups := filepath.Join(t.TempDir(), "data"), backup.Dir(t.TempDir())
	simulate(t, func(t *testing.T, w *world) {
		a := w.consumerSite(1, (&hook{rejects: "bad"}).withoutBuckets)
		a.createOrders()
		a.addHook("hook", "")
		bad := a.putLines("bad")
		w.await("the records are dead-lettered", func() error { return a.hasLetters("hook", bad) })
		time.Sleep(time.Second) // for the checkpoints
		manifest, err := backup.Take(w.ctx, backup.Cluster{Calls: a.client.Backups()}, backups, backup.Options{Random: rand.Reader, Now: w.now, Program: "test"})
		w.check(err)
		a.kill()
		w.check(errOf(restore.Run(w.ctx, restore.Config{From: backups, Manifest: manifest, Dir: dir, Random: rand.Reader, Now: w.now})))

		h := &hook{rejects: "nothing"}
		b := w.consumerSite(1, h.withoutBuckets, func(cfg *node.Config) { cfg.FS, cfg.DataDir = nil, dir })
		w.check(errOf(b.broker().Cluster().Health().Resume(w.ctx, false)))
		time.Sleep(35 * time.Second) // three sweeps, which delete the dead letters of unknown delivery streams
		w.check(b.hasLetters("hook", bad))
		w.check(h.has())
		for which := (client.FailedRecords{}); ; {
			object, err := b.client.RetryDelivery(w.ctx, "hook", which)
			if w.check(err); object.Name == "" {
				break
			}
			which.After = object.Name
		}
		w.check(h.has(bad))
		w.check(b.hasLetters("hook"))
	})
}
