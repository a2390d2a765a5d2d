package workload

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

// Every input row is copied, so the output can be checked against the source. LAG and the sliding
// sum depend on the order across shards. The row with key -1 is the last, and its window outlasts
// all others, so "end" is the last output.
const windowsAndJoins = `
CREATE STREAM o (kind VARCHAR(8), t TIMESTAMP, a BIGINT, b BIGINT);
CREATE STREAM l (id BIGINT, k BIGINT);
CREATE STREAM r (id BIGINT, k BIGINT);
CREATE PUMP lefts AS INSERT INTO l SELECT STREAM id, k FROM s_001 WHERE v < 10;
CREATE PUMP rights AS INSERT INTO r SELECT STREAM id, k FROM s_001 WHERE v >= 90;
CREATE PUMP copy AS INSERT INTO o SELECT STREAM 'copy', ROWTIME, id, LAG(id, 1, 0) OVER (ROWS 1 PRECEDING) FROM s_001;
CREATE PUMP sliding AS INSERT INTO o
  SELECT STREAM 'sliding', ROWTIME, id, SUM(v) OVER (PARTITION BY MOD(k, 7) RANGE INTERVAL '30' SECOND PRECEDING) FROM s_001;
CREATE PUMP tumbling AS INSERT INTO o
  SELECT STREAM 'tumbling', ROWTIME, k, SUM(v) FROM s_001 s GROUP BY k, STEP(s.ROWTIME BY INTERVAL '2' SECOND);
CREATE PUMP staggered AS INSERT INTO o
  SELECT STREAM 'stagger', ROWTIME, k, COUNT(*) FROM s_001 WINDOWED BY STAGGER (PARTITION BY k RANGE INTERVAL '2' SECOND);
CREATE PUMP joined AS INSERT INTO o SELECT STREAM 'join', ROWTIME, x.id, y.id
  FROM l OVER (RANGE INTERVAL '2' SECOND PRECEDING) AS x FULL JOIN r OVER (RANGE INTERVAL '1' SECOND PRECEDING) AS y ON x.k = y.k;
CREATE PUMP finish AS INSERT INTO o
  SELECT STREAM 'end', ROWTIME, k, COUNT(*) FROM s_001 WHERE k = -1 WINDOWED BY STAGGER (PARTITION BY k RANGE INTERVAL '3' SECOND);`

// SQL runs the application "live", which has windows and joins. It reads the stream "in", and writes
// to the streams "live" and "sharded" and to a delivery stream. Each output must equal, row by row,
// that of an undisturbed run over the same records.
type SQL struct {
	t       testing.TB
	client  *client.Client
	clients *clients
	random  *rand.Rand
	files   string // the directory of the delivery stream's objects
	lastID  atomic.Int64
	kinds   map[string]int // counts the rows of the undisturbed run
}

// StartSQL starts the application and its producers. buckets is the nodes' --delivery-to.
func StartSQL(t testing.TB, nodes processes.Cluster, buckets string, producers int, opts ...client.Option) *SQL {
	t.Helper()
	c := Connect(t, nodes.Endpoint(), opts...)
	for name, shards := range map[string]int{"in": 3, "live": 1, "sharded": 2, "replay": 1} {
		CreateStream(t, c, name, client.StreamSpec{Shards: shards})
	}
	Create(t, "the delivery stream", func() error {
		return c.CreateDelivery(t.Context(), "files", "", client.Bucket{Name: "results", BufferMiB: 1})
	})
	files := &runnelv1.SqlResource{Kind: &runnelv1.SqlResource_DeliveryStream{DeliveryStream: "files"}}
	s := &SQL{t: t, client: c, clients: newClients(t), random: testenv.Rand(t), files: filepath.Join(buckets, "results")}
	RunApplication(t, c, "live", s.define(StreamResource("live"), StreamResource("sharded"), files))
	for range producers {
		s.clients.repeat(s.produce)
	}
	return s
}

func (s *SQL) define(to ...*runnelv1.SqlResource) *runnelv1.SqlDefinition {
	return DefineApplication("in", windowsAndJoins, runnelv1.SqlRowtime_SQL_ROWTIME_ARRIVAL, to...)
}

// produce puts a few records. The put may fail, because both runs read what was stored. It is not
// canceled when the load stops, because it might then be stored after the last row.
func (s *SQL) produce(context.Context) (pause time.Duration) {
	var records []client.Record
	for range 1 + s.random.IntN(4) {
		records = append(records, Row(s.lastID.Add(1), s.random.Int64N(100), s.random.Int64N(100)))
	}
	_, _ = s.client.PutBatch(s.t.Context(), "in", records)
	return time.Duration(s.random.IntN(40_000)) * time.Microsecond
}

// Burst puts one record whose rows have more output than a transaction holds.
func (s *SQL) Burst() {
	r := client.Record{PartitionKey: "burst"}
	for k := range int64(4000) {
		r.Data = append(r.Data, Row(s.lastID.Add(1), k, s.random.Int64N(100)).Data...)
	}
	_, _ = s.client.Put(s.t.Context(), "in", r)
}

// AwaitProgress waits until the output has the copy of a new row.
func (s *SQL) AwaitProgress(ctx context.Context) error {
	before := s.lastID.Load()
	return testenv.Poll(ctx, func() error {
		f, err := s.client.Follow(ctx, "live", client.Latest())
		if err != nil {
			return err
		}
		defer f.Close()
		for {
			batch, err := f.Next(ctx)
			if err != nil {
				return fmt.Errorf("no row after %d is in the output: %w", before, err)
			}
			for r := range batch.Records() {
				if columns := strings.Split(string(r.Data), ","); columns[0] == "copy" {
					if id, _ := strconv.ParseInt(columns[2], 10, 64); id > before {
						return nil
					}
				}
			}
		}
	})
}

// Drain ends the input, starts the undisturbed run, and waits until the outputs agree. It returns
// their difference if ctx ends first.
func (s *SQL) Drain(ctx context.Context) error {
	s.clients.stop()
	err := testenv.Poll(ctx, func() error {
		_, err := s.client.Put(ctx, "in", Row(-1, -1, 50))
		return err
	})
	if err != nil {
		return err
	}
	if err := runApplication(ctx, s.client, "replay", s.define(StreamResource("replay"))); err != nil {
		return err
	}
	return testenv.Poll(ctx, func() error { return s.Check(ctx) })
}

// Check implements Workload.
func (s *SQL) Check(ctx context.Context) error {
	var failed error
	read := func(name string) []string {
		records, err := Records(ctx, s.client, name)
		failed = errors.Join(failed, err)
		return records
	}
	input, want := strings.Count(strings.Join(read("in"), ""), "{"), read("replay")
	s.kinds = map[string]int{}
	for _, row := range want {
		kind, _, _ := strings.Cut(row, ",")
		s.kinds[kind]++
	}
	if s.kinds["copy"] != input || len(s.kinds) != 6 {
		return errors.Join(failed, fmt.Errorf("the replay of %d rows has %v", input, s.kinds))
	}
	live, sharded := read("live"), read("sharded")
	objects, err := readObjects(s.files)
	return errors.Join(failed, err,
		Equal("live", live, want),
		Equal("sharded", sorted(sharded), sorted(want)),
		Equal("files", objects.sortedLines(), sorted(want)))
}

func (s *SQL) String() string { return fmt.Sprint("rows in each output: ", s.kinds) }

// StreamResource names a stream as an application's input or output.
func StreamResource(name string) *runnelv1.SqlResource {
	return &runnelv1.SqlResource{Kind: &runnelv1.SqlResource_Stream{Stream: name}}
}

// DefineApplication returns an application that reads records made by Row as S_001, and writes O as CSV.
func DefineApplication(from, code string, rowtime runnelv1.SqlRowtime, to ...*runnelv1.SqlResource) *runnelv1.SqlDefinition {
	schema := &runnelv1.SqlSchema{Format: runnelv1.SqlFormat_SQL_FORMAT_JSON}
	for _, name := range []string{"id", "k", "v"} {
		schema.Columns = append(schema.Columns, &runnelv1.SqlColumn{Name: strings.ToUpper(name), Type: "BIGINT", Mapping: "$." + name})
	}
	d := &runnelv1.SqlDefinition{Code: code, Rowtime: rowtime, Input: &runnelv1.SqlInput{Source: StreamResource(from), NamePrefix: "S", Schema: schema}}
	for _, destination := range to {
		d.Outputs = append(d.Outputs, &runnelv1.SqlOutput{Name: "O", Destination: destination, Format: runnelv1.SqlFormat_SQL_FORMAT_CSV})
	}
	return d
}

// Row returns a JSON record with the members id, k and v. Its partition key is k.
func Row(id, k, v int64) client.Record {
	return client.Record{PartitionKey: strconv.FormatInt(k, 10), Data: fmt.Appendf(nil, `{"id":%d,"k":%d,"v":%d}`, id, k, v)}
}

// RunApplication creates an application and starts it at the oldest record.
func RunApplication(t testing.TB, c *client.Client, name string, d *runnelv1.SqlDefinition) {
	t.Helper()
	Must(t, testenv.WaitTimeout, func(ctx context.Context) error { return runApplication(ctx, c, name, d) })
}

func runApplication(ctx context.Context, c *client.Client, name string, d *runnelv1.SqlDefinition) error {
	from := &runnelv1.SqlPosition{Kind: runnelv1.SqlPosition_KIND_TRIM_HORIZON}
	return testenv.Poll(ctx, func() error {
		_, err := c.SQL().CreateApplication(ctx, &runnelv1.CreateApplicationRequest{Application: name, Definition: d})
		if ignoreInUse(err) == nil {
			_, err = c.SQL().StartApplication(ctx, &runnelv1.StartApplicationRequest{Application: name, From: from})
		}
		return ignoreInUse(err)
	})
}
