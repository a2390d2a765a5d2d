package runner

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/delivery/processing"
	"github.com/runnel-io/runnel/internal/testkit/testbroker"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/format"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/source"
	"github.com/runnel-io/runnel/stream"
)

// world is a node with a runner and the streams "in" and "out", on simulated time.
type world struct {
	*testbroker.Node
	t       *testing.T
	runner  *Runner
	objects sync.Map
	handler function
	ring    ring
	version atomic.Uint32 // of the format
}

// function is a user's function, which responds to each record.
type function struct {
	processing.Functions
	respond func(source.EventRecord) (result, data string)
}

func (f *function) Invoke(_ context.Context, _ processing.Function, request []byte) ([]byte, error) {
	var event source.Event
	if err := json.Unmarshal(request, &event); err != nil {
		return nil, err
	}
	var records []any
	for _, r := range event.Records {
		result, data := f.respond(r)
		records = append(records, map[string]any{"recordId": r.ID, "result": result, "data": []byte(data)})
	}
	slices.Reverse(records)
	return json.Marshal(map[string]any{"records": records})
}

func simulate(t *testing.T, cfg Config, f func(*testing.T, *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t}
		w.Node = testbroker.StartWithKeys(t, &w.ring)
		w.version.Store(metadata.ProgramVersion)
		cfg.Keys, cfg.FormatVersion = w.Keys, w.version.Load
		w.Create("in", 1)
		w.Create("out", 1)
		cfg.Source = source.Env{Broker: w.Broker, Home: testbroker.Home, Now: time.Now, FunctionsOf: func(stream.Realm) processing.Functions { return &w.handler }, OpenObject: w.openObject, Strict: true}
		cfg.KV, cfg.Apps, cfg.Logger, cfg.ClusterID = w.KV, app.NewStore(&service.Env{Broker: w.Broker, KV: w.KV, Logger: slog.Default()}), slog.New(slog.DiscardHandler), func() string { return "" }
		w.runner = New(cfg)
		w.run(w.runner)
		f(t, w)
	})
}

func (w *world) run(r *Runner) {
	var running sync.WaitGroup
	running.Go(func() { r.Run(w.t.Context()) })
	w.t.Cleanup(running.Wait)
}

func (w *world) openObject(_ context.Context, _, _, key string) (io.ReadCloser, error) {
	if data, ok := w.objects.Load(key); ok {
		return io.NopCloser(strings.NewReader(data.(string))), nil
	}
	return nil, fs.ErrNotExist
}

var pairs = format.Schema{Format: format.CSV, Columns: []format.Column{{Name: "K", Type: "INTEGER"}, {Name: "V", Type: "INTEGER"}}}

const (
	copyRows   = `SELECT STREAM k, v FROM s_001`
	runningSum = `SELECT STREAM k, SUM(v) OVER (PARTITION BY k RANGE INTERVAL '1' HOUR PRECEDING) FROM s_001`
	windowSum  = `SELECT STREAM k, SUM(v) FROM s_001 s GROUP BY k, STEP(s.ROWTIME BY INTERVAL '2' SECOND)`
)

func pump(query string) string {
	return `CREATE STREAM o (k INTEGER, v INTEGER); CREATE PUMP p AS INSERT INTO o ` + query + ";"
}

func key(name string) app.Key { return app.Key{Realm: testbroker.Home, Name: name} }

func resource(kind app.Kind, name string) app.Resource {
	return app.NewResource(kind, testbroker.Home, name)
}

func writeTo(kind app.Kind, name string) func(*app.Application) {
	return func(a *app.Application) { a.Outputs[0].Destination = resource(kind, name) }
}

func readFrom(kind app.Kind, name string) func(*app.Application) {
	return func(a *app.Application) { a.Input.Source = resource(kind, name) }
}

func withTable(a *app.Application) {
	a.Reference = &app.Reference{Table: "T", Object: app.Object{BucketARN: "arn:aws:s3:::b", Key: "t"}, Schema: pairs}
}

// start starts an application that runs a query from "in" to "out".
func (w *world) start(name, query string, edits ...func(*app.Application)) {
	w.t.Helper()
	a := &app.Application{
		Summary: app.Summary{Key: key(name), Status: app.Starting, Version: 1, Generation: 1},
		Run:     app.Run{Number: 1, Position: app.TrimHorizon},
		Definition: app.Definition{
			Code: pump(query), Input: &app.Input{Prefix: "S", Source: resource(app.Stream, "in"), Parallelism: 1, Schema: pairs},
			Outputs: []app.Output{{ID: "1.1", Stream: "O", Destination: resource(app.Stream, "out"), Format: format.CSV}},
		},
	}
	for _, edit := range edits {
		edit(a)
	}
	w.Must(w.runner.cfg.Apps.Create(w.t.Context(), a))
	w.until("the start", func() bool { return w.get(name).Status != app.Starting })
}

// request begins a transition and waits for its end.
func (w *world) request(name string, status app.Status, edits ...func(*app.Application)) {
	w.t.Helper()
	time.Sleep(time.Millisecond) // so that earlier records are not "now"
	_, err := w.runner.cfg.Apps.Update(w.t.Context(), key(name), func(a *app.Application) error {
		a.Status, a.Generation, a.StopReason = status, a.Generation+1, ""
		if status == app.Updating {
			a.Version, a.UpdatedMs = a.Version+1, time.Now().UnixMilli()
		}
		for _, edit := range edits {
			edit(a)
		}
		return nil
	})
	w.Must(err)
	w.until("the end of "+string(status), func() bool { return w.get(name).Status != status })
}

func from(p app.Position) func(*app.Application) {
	return func(a *app.Application) {
		a.Run.Number, a.Run.Position, a.Run.FromMs = a.Run.Number+1, p, time.Now().UnixMilli()
	}
}

func (w *world) get(name string) app.Summary {
	if a, err := w.runner.cfg.Apps.Get(w.t.Context(), key(name)); err == nil {
		return a.Summary
	}
	return app.Summary{}
}

// crash ends an application's session without a last commit. The runner then recovers it.
func (w *world) crash(name string) {
	if s, err := w.runner.session(w.get(name).ID); err == nil {
		s.abort(errors.New("crash"))
	}
}

func (w *world) activity(name string) Activity {
	a, _ := w.runner.Activity(w.t.Context(), w.get(name))
	return a
}

func (w *world) until(what string, holds func() bool) {
	w.t.Helper()
	testenv.EventuallyNoError(w.t, what, func() error {
		if holds() {
			return nil
		}
		return fmt.Errorf("the runner has %+v and %+v", w.runner.applications(), w.runner.Local())
	})
}

func (w *world) wantProblem(name, text string) {
	w.t.Helper()
	w.until("the problem "+text, func() bool { return strings.Contains(fmt.Sprint(w.activity(name).Problems), text) })
}

func (w *world) wantStopped(name, reason string) {
	w.t.Helper()
	w.until("the stop reason "+reason, func() bool { a := w.get(name); return a.Status == app.Ready && strings.Contains(a.StopReason, reason) })
}

func (w *world) lines(name string) (lines []string) {
	for _, r := range w.Records(name) {
		lines = append(lines, strings.TrimSuffix(string(r.Data), "\n"))
	}
	return lines
}

// want waits until a stream has exactly these lines.
func (w *world) want(name string, want ...string) {
	w.t.Helper()
	w.until(fmt.Sprint(len(want), " records in ", name), func() bool { return len(w.Records(name)) >= len(want) })
	time.Sleep(3 * time.Second)
	if got := w.lines(name); !slices.Equal(got, want) {
		w.t.Fatalf("%s has %d records: %.200s\nwant %d: %.200s", name, len(got), fmt.Sprint(got), len(want), fmt.Sprint(want))
	}
}

// distinctKeys returns the rows "0,1", "1,1" and so on.
func distinctKeys(count int) (rows []string) {
	for k := range count {
		rows = append(rows, fmt.Sprint(k, ",1"))
	}
	return rows
}
