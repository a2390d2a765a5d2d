//go:build faults

package mirror

// The consumers of TestRoundTrips. What they must produce is computed from the stored records alone.

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/consumer"
	"github.com/runnel-io/runnel/client/queue"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/test/internal/workload"
)

// row is an input record, or the result for one key and window, whose ID is the greatest in it.
type row struct {
	ID           int
	K            string
	Orders, Sums int
}

func orderRecord(id int) (key, data string) {
	key = fmt.Sprint("k", id%16)
	return key, fmt.Sprintf(`{"id":%d,"k":%q}`, id, key)
}

func parseRows(text string) (rows []row, _ error) {
	for d := json.NewDecoder(strings.NewReader(text)); d.More(); {
		var r row
		if err := d.Decode(&r); err != nil {
			return nil, err
		}
		rows = append(rows, r)
	}
	return rows, nil
}

// all returns the records, with those of each key in order.
func (c *contents) all() (records []record) {
	for _, id := range slices.Sorted(maps.Keys(c.shards)) {
		records = append(records, c.shards[id].records...)
	}
	return records
}

func rowsOf(records []record) ([]row, error) {
	var text strings.Builder
	for _, r := range records {
		text.WriteString(r.data)
	}
	return parseRows(text.String())
}

// output is what one consumer has produced at both sites together.
type output struct {
	input   *ledger
	rows    func() ([]row, error)
	want    func([]record) ([]row, error)
	ordered bool // for each key
}

// check returns an error unless the output has the rows that follow from the input, each once.
func (o output) check(input *contents) error {
	got, err := o.rows()
	want, wantErr := o.want(input.all())
	if err := errors.Join(err, wantErr); err != nil {
		return err
	}
	lines := func(rows []row) (all []string) {
		slices.SortStableFunc(rows, func(a, b row) int { return strings.Compare(a.K, b.K) })
		for _, r := range rows {
			all = append(all, fmt.Sprintf("%+v", r))
		}
		if !o.ordered {
			slices.Sort(all)
		}
		return all
	}
	return workload.Equal("the output", lines(got), lines(want))
}

// journal collects records. It is safe for concurrent use.
type journal struct {
	mu   sync.Mutex
	text strings.Builder
}

func (j *journal) add(data []byte) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.text.Write(data)
}

func (j *journal) rows() ([]row, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return parseRows(j.text.String())
}

const windowSeconds = 7

// attachSQL starts two applications, and returns the outputs of the one that copies and of the one that counts.
func (r *roundTrips) attachSQL() (copies, counts output) {
	start := func(name, rowtime, query string) func() ([]row, error) {
		r.primary.run("stream create " + name)
		r.primary.cli().MustRun(r.t, "app", "create", name, "--source", "orders", "--to", name, "--rowtime", rowtime,
			"--column", "id INTEGER", "--column", "k VARCHAR(8)", "--sql", query)
		r.primary.run("app start --from horizon " + name)
		return func() ([]row, error) {
			c, err := readStream(r.t.Context(), r.primary.kinesis(), name)
			if err != nil {
				return nil, err
			}
			return rowsOf(c.all())
		}
	}
	windowed := fmt.Sprintf(`SELECT STREAM k, MAX(id) AS id, COUNT(*) AS orders, SUM(id) AS sums FROM orders
		GROUP BY k, STEP(ROWTIME BY INTERVAL '%d' SECOND)`, windowSeconds)
	return output{r.orders, start("copies", "processing", "SELECT STREAM id, k FROM orders"), rowsOf, true},
		output{r.orders, start("counts", "arrival", windowed), windowsOf, true}
}

func windowsOf(records []record) (windows []row, _ error) {
	type group struct {
		key    string
		window int64
	}
	rows, err := rowsOf(records)
	index := map[group]int{}
	for i, r := range rows {
		g := group{r.K, records[i].arrivedMs / 1000 / windowSeconds}
		if _, ok := index[g]; !ok {
			index[g], windows = len(windows), append(windows, row{K: r.K})
		}
		w := &windows[index[g]]
		w.ID, w.Orders, w.Sums = max(w.ID, r.ID), w.Orders+1, w.Sums+r.ID
	}
	return windows, err
}

func (r *roundTrips) attachDelivery(buckets string) output {
	r.primary.run("delivery create archive --from orders --to lake/orders/ --buffer-for 2s")
	return output{input: r.orders, want: rowsOf, rows: func() ([]row, error) {
		var objects journal
		err := filepath.WalkDir(filepath.Join(buckets, "lake", "orders"), func(path string, e fs.DirEntry, err error) error {
			if err != nil || e.IsDir() || strings.HasPrefix(e.Name(), ".") {
				return err
			}
			data, err := os.ReadFile(path)
			objects.add(data)
			return err
		})
		if err != nil {
			return nil, err
		}
		return objects.rows()
	}}
}

const forwarder = `import base64, urllib.request

def handler(event, context):
    urllib.request.urlopen(%q, b"".join(base64.b64decode(r["kinesis"]["data"]) for r in event["Records"])).close()
`

// attachTrigger deploys a function to both sites, which sends its records to the test.
func (r *roundTrips) attachTrigger() output {
	var invoked journal
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, req *http.Request) {
		if data, err := io.ReadAll(req.Body); err == nil {
			invoked.add(data)
		}
	}))
	r.t.Cleanup(server.Close)
	code := filepath.Join(r.t.TempDir(), "audit.py")
	must(r.t, os.WriteFile(code, fmt.Appendf(nil, forwarder, server.URL), 0o600))
	r.standby.run("function deploy audit --timeout 1m " + code)
	r.primary.run("function deploy audit --timeout 1m --stream orders --from horizon --batch-window 1s --batch-size 1000 " + code)
	return output{r.orders, invoked.rows, rowsOf, true}
}

// attachQueue starts a worker that turns to the other site after each error, also between a receive and its acknowledgement.
func (r *roundTrips) attachQueue() output {
	r.primary.run("queue create billing --stream jobs --from horizon --max-receives 0")
	name := r.primary.fullName("billing")
	here, there := queue.New(r.primary.connect(workload.NoRetries()), name), queue.New(r.standby.connect(workload.NoRetries()), name)
	var received journal
	inBackground(r.t, func(ctx context.Context) {
		var held []queue.Record
		for retry.Sleep(ctx, 200*time.Millisecond) {
			var err error
			if len(held) == 0 {
				held, err = here.Receive(ctx, queue.ReceiveOptions{Limit: queue.MaxBatch})
				for _, record := range held {
					received.add(record.Data)
				}
			} else if err = here.Ack(ctx, queue.Handles(held)...); err == nil {
				held = nil
			}
			if err != nil {
				here, there = there, here
			}
		}
	})
	return output{input: r.jobs, rows: received.rows, want: rowsOf}
}

// joinGroup starts a member, which stores its last checkpoints when it is stopped.
func (s *securedSite) joinGroup(handled *journal) (stop func()) {
	member, err := consumer.New(s.connect(), s.fullName("orders"), "shipping", consumer.WithStart(client.Horizon()))
	must(s.t, err)
	return inBackground(s.t, func(ctx context.Context) {
		if err := member.Run(ctx, func(_ context.Context, r consumer.Record) error { handled.add(r.Data); return nil }); err != nil {
			s.t.Errorf("the group's member at %s: %v", s.name, err)
		}
	})
}

// inBackground runs a function until stop is called or the test ends.
func inBackground(t testing.TB, run func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { run(ctx) })
	stop = func() { cancel(); running.Wait() }
	t.Cleanup(stop)
	return stop
}
