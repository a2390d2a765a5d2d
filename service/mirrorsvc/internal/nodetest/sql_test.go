package nodetest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/delivery/processing"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/node"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/service/internal/awscall"
	"github.com/runnel-io/runnel/stream"
)

// The queries read and write rows of a key and a value.
const (
	passThrough = `SELECT STREAM k, v FROM s_001`
	tumblingSum = `SELECT STREAM k, SUM(v) FROM s_001 s GROUP BY k, STEP(s.ROWTIME BY INTERVAL '7' SECOND)`
	slidingSum  = `SELECT STREAM k, SUM(v) OVER (PARTITION BY k RANGE INTERVAL '1' HOUR PRECEDING) FROM s_001`
	selfJoin    = `SELECT STREAM a.v, b.v FROM s_001 OVER (RANGE INTERVAL '1' HOUR PRECEDING) AS a JOIN s_001 OVER (RANGE INTERVAL '1' HOUR PRECEDING) AS b ON a.v = b.v + 200`
)

func sqlStream(name string) *runnelv1.SqlResource {
	return &runnelv1.SqlResource{Kind: &runnelv1.SqlResource_Stream{Stream: name}}
}

// addApplication starts an application by arrival time, so that its output does not depend on when it runs.
func (s *site) addApplication(name, query string, from, to *runnelv1.SqlResource) {
	s.t.Helper()
	schema := &runnelv1.SqlSchema{Format: runnelv1.SqlFormat_SQL_FORMAT_CSV, Columns: []*runnelv1.SqlColumn{{Name: "K", Type: "INTEGER"}, {Name: "V", Type: "INTEGER"}}}
	s.check(errOf(s.client.SQL().CreateApplication(s.ctx, &runnelv1.CreateApplicationRequest{Application: name, Definition: &runnelv1.SqlDefinition{
		Code:    `CREATE STREAM o (k INTEGER, v INTEGER); CREATE PUMP p AS INSERT INTO o ` + query + ";",
		Input:   &runnelv1.SqlInput{Source: from, NamePrefix: "S", Schema: schema},
		Outputs: []*runnelv1.SqlOutput{{Name: "O", Destination: to, Format: runnelv1.SqlFormat_SQL_FORMAT_CSV}},
		Rowtime: runnelv1.SqlRowtime_SQL_ROWTIME_ARRIVAL,
	}})))
	s.startApplication(name, runnelv1.SqlPosition_KIND_TRIM_HORIZON)
}

func (s *site) startApplication(name string, from runnelv1.SqlPosition_Kind) {
	s.t.Helper()
	s.check(errOf(s.client.SQL().StartApplication(s.ctx, &runnelv1.StartApplicationRequest{Application: name, From: &runnelv1.SqlPosition{Kind: from}})))
}

func (s *site) stopApplication(name string) {
	s.t.Helper()
	s.check(errOf(s.client.SQL().StopApplication(s.ctx, &runnelv1.StopApplicationRequest{Application: name})))
	s.awaitApplication(name, "READY")
}

// awaitApplication waits for a text in the status, the stop reason or the problems of an application.
func (s *site) awaitApplication(name, text string) {
	s.t.Helper()
	s.await("application "+name+" shows "+text, func() error {
		resp, err := s.client.SQL().DescribeApplication(s.ctx, &runnelv1.DescribeApplicationRequest{Application: name})
		a := resp.GetApplication()
		if got := fmt.Sprint(a.GetStatus(), a.GetStopReason(), a.GetActivity().GetProblems()); err == nil && !strings.Contains(got, text) {
			return errors.New(got)
		}
		return err
	})
}

func orderRows(first, count int) (rows []string) {
	for v := first; v < first+count; v++ {
		rows = append(rows, fmt.Sprint(v%7, ",", v))
	}
	return rows
}

func (s *site) tryPutRows(rows []string) error {
	records := make([]client.Record, len(rows))
	for i, row := range rows {
		records[i] = client.Record{PartitionKey: row, Data: []byte(row)}
	}
	results, err := s.client.PutMany(s.ctx, "orders", records)
	for _, r := range results {
		err = errors.Join(err, r.Err)
	}
	return err
}

func (s *site) rowsOf(name string) (rows []string) {
	s.t.Helper()
	lines, err := s.dump(name)
	s.check(err)
	for _, line := range lines {
		if _, row, ok := strings.Cut(line, " data="); ok {
			rows = append(rows, strings.TrimSpace(row))
		}
	}
	return slices.Sorted(slices.Values(rows))
}

// wantRows waits for the rows of a stream, and checks that no others follow.
func (s *site) wantRows(name string, want []string) {
	s.t.Helper()
	s.await(fmt.Sprint(len(want), " rows in ", name), func() error {
		if got := len(s.rowsOf(name)); got < len(want) {
			return fmt.Errorf("it has %d", got)
		}
		return nil
	})
	time.Sleep(3 * time.Second)
	if err := sameLines(s.rowsOf(name), want); err != nil {
		s.t.Fatalf("stream %s has %d rows instead of %d: %.600v", name, len(s.rowsOf(name)), len(want), err)
	}
}

func (s *site) tryReverseAll(from *site, spec *runnelv1.MirrorSpec) error {
	spec.From, spec.Streams = from.grpcAddr(), []string{"*"}
	call, err := s.client.Mirrors().ReverseMirror(s.ctx, &runnelv1.ReverseMirrorRequest{Name: "m", Spec: spec})
	for err == nil {
		if _, err = call.Recv(); errors.Is(err, io.EOF) {
			return nil
		}
	}
	return err
}

func (s *site) promoteAndDeleteMirror() {
	s.t.Helper()
	s.promote("m", false)
	s.check(errOf(s.client.Mirrors().DeleteMirror(s.ctx, &runnelv1.DeleteMirrorRequest{Name: "m"})))
}

func TestSQLOutputEqualsThatOfARunWithoutSwitches(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		primary, standby := w.site(1), w.site(1)
		queries := map[string]string{"passed": passThrough, "tumbling": tumblingSum, "sliding": slidingSum, "joined": selfJoin}
		primary.createStream("orders", 2)
		for name, query := range queries {
			primary.createStream(name, 1)
			primary.addApplication(name, query, sqlStream("orders"), sqlStream(name))
		}
		primary.createStream("chained", 2)
		primary.addApplication("chained", passThrough, sqlStream("passed"), sqlStream("chained"))
		standby.mirror("m", primary, "*")

		next := 0
		for round := range 3 {
			standby.awaitApplication("chained", "standby")
			if round == 1 {
				primary.rescale("orders", 4)
			}
			// The producer is as fast as it can be from the beginning of the promotion until it is rejected.
			w.check(standby.beginPromotion("m", false))
			for ; primary.tryPutRows(orderRows(next, 2)) == nil; next += 2 {
				time.Sleep(2 * time.Millisecond)
			}
			next += 2
			standby.awaitState("m", statePromoted)
			w.check(errOf(standby.client.Mirrors().DeleteMirror(w.ctx, &runnelv1.DeleteMirrorRequest{Name: "m"})))
			primary.awaitApplication("sliding", "its stream has been stopped")
			primary, standby = standby, primary
			w.check(primary.tryPutRows(orderRows(next, 100)))
			next += 100
			w.check(standby.tryReverseAll(primary, &runnelv1.MirrorSpec{}))
		}
		time.Sleep(10 * time.Second)
		if text := primary.alarms(health.ApplicationStalled) + standby.alarms(health.ApplicationStalled); text != "" {
			t.Error(text)
		}
		for name, query := range queries {
			primary.createStream("once-"+name, 1)
			primary.addApplication("once-"+name, query, sqlStream("orders"), sqlStream("once-"+name))
		}
		time.Sleep(10 * time.Second)
		for name := range queries {
			want := primary.rowsOf("once-" + name)
			if primary.wantRows(name, want); len(want) == 0 {
				t.Errorf("query %s has no output", name)
			}
		}
		primary.wantRows("chained", primary.rowsOf("orders"))
	})
}

// rowFunction is the destination of an application.
type rowFunction struct {
	failing atomic.Bool
	mu      sync.Mutex
	rows    []string
}

func (*rowFunction) Has(processing.Function) bool { return true }
func (*rowFunction) Close() error                 { return nil }

func (f *rowFunction) Invoke(_ context.Context, _ processing.Function, payload []byte) ([]byte, error) {
	var event struct {
		Records []struct {
			ID     string `json:"recordId"`
			Data   []byte `json:"data"`
			Result string `json:"result"`
		} `json:"records"`
	}
	if err := json.Unmarshal(payload, &event); err != nil || f.failing.Load() {
		return nil, errors.Join(err, errors.New("the function is failing"))
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for i, r := range event.Records {
		f.rows, event.Records[i].Result = append(f.rows, strings.TrimSpace(string(r.Data))), "Ok"
	}
	return json.Marshal(event)
}

func (f *rowFunction) has(want []string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return sameLines(f.rows, want)
}

func TestSQLOutputForAFunctionMovesBetweenKeyRings(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		f, rings := &rowFunction{}, []*keyring.Ring{{}, {}}
		var sites []*site
		for _, ring := range rings {
			w.check(errOf(ring.Create(keyring.DefaultAlias, time.Now())))
			sites = append(sites, w.site(1, func(c *node.Config) { c.Keys, c.Broker.AwaitChanges, c.Delivery.Functions = ring, true, f }))
		}
		a, b := sites[0], sites[1]
		a.createStream("orders", 1)
		w.check(a.broker().StartEncryption(w.ctx, "orders", keyring.DefaultAlias))
		a.addApplication("call", passThrough, sqlStream("orders"), &runnelv1.SqlResource{Kind: &runnelv1.SqlResource_Function{Function: "f"}})
		w.check(b.tryMirror("m", &runnelv1.MirrorSpec{From: a.grpcAddr(), Streams: []string{"*"}, KeyId: keyring.DefaultAlias}))

		// The standby must forget what the source delivers later.
		for _, first := range []int{0, 20} {
			f.failing.Store(false)
			w.await("the function has the earlier rows", func() error { return f.has(orderRows(0, first)) })
			f.failing.Store(true)
			w.check(a.tryPutRows(orderRows(first, 20)))
			time.Sleep(10 * time.Second)
		}
		b.promoteAndDeleteMirror()
		w.check(a.tryReverseAll(b, &runnelv1.MirrorSpec{KeyId: keyring.DefaultAlias}))
		w.check(b.tryPutRows(orderRows(40, 20)))
		a.promoteAndDeleteMirror()
		f.failing.Store(false)
		time.Sleep(10 * time.Second)
		w.check(f.has(orderRows(0, 60)))
	})
}

func TestForcedPromotionSkipsNoSQLRow(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.consumerSite(1), w.consumerSite(1)
		a.createOrders()
		a.createStream("passed", 1)
		a.addApplication("pass", passThrough, sqlStream("orders"), sqlStream("passed"))
		m := newHandMirror(a, b)
		output, err := a.broker().Mirrors().Describe(w.ctx, "passed")
		w.check(err)
		outputID, err := b.broker().Mirrors().Create(w.ctx, mirror.Create{Mirror: "m", Stream: output.Stream})
		w.check(err)
		follow := func() {
			for range 3 {
				time.Sleep(3 * time.Second)
				m.apply()
			}
		}
		m.apply()
		b.awaitApplication("pass", "has not copied its checkpoint")
		follow()
		b.awaitApplication("pass", "standby")

		// The copy gets the input, but not the output that the source has made of it.
		w.check(a.tryPutRows(orderRows(0, 30)))
		a.wantRows("passed", orderRows(0, 30))
		m.copyRecords("")
		follow()
		w.check(b.broker().Mirrors().Promote(w.ctx, outputID))
		m.promote()
		b.wantRows("passed", orderRows(0, 30))
	})
}

func TestBusySQLApplicationResumesNearItsEndAfterAForcedPromotion(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.site(1), w.site(1)
		a.createStream("orders", 2)
		a.createStream("passed", 1)
		a.addApplication("pass", passThrough, sqlStream("orders"), sqlStream("passed"))
		b.mirror("m", a, "*")
		for i := range 300 {
			w.check(a.tryPutRows(orderRows(i, 1)))
			time.Sleep(50 * time.Millisecond)
		}
		a.kill()
		b.promote("m", true)
		time.Sleep(10 * time.Second)
		orders, passed := b.rowsOf("orders"), b.rowsOf("passed")
		if repeats := len(passed) - len(orders); len(orders) < 250 || repeats > 120 {
			t.Errorf("%d of %d rows were repeated, which is more than six seconds' worth", repeats, len(orders))
		}
		if passed = slices.Compact(passed); slices.ContainsFunc(orders, func(row string) bool { return !slices.Contains(passed, row) }) {
			t.Error(sameLines(passed, orders))
		}
	})
}

func TestPromotionNamesSQLObstaclesBeforeItStopsAnything(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.consumerSite(1), w.consumerSite(1)
		for _, name := range []string{"orders", "echo", "left"} {
			a.createStream(name, 1)
		}
		b.mirror("m", a.site, "orders", "echo")
		blocks := func(text string, remove ...string) {
			t.Helper()
			w.check(b.beginPromotion("m", false))
			b.awaitPromotionObstacle("m", text)
			a.put("echo", 1)
			w.check(a.tryPutRows(orderRows(0, 1)))
			w.check(b.abortPromotion("m"))
			b.awaitState("m", stateCopying)
			for _, name := range remove {
				w.check(errOf(a.client.SQL().DeleteApplication(w.ctx, &runnelv1.DeleteApplicationRequest{Application: name})))
			}
		}
		a.addApplication("away", passThrough, sqlStream("orders"), sqlStream("left"))
		a.stopApplication("away")
		time.Sleep(10 * time.Second) // the standby is stopped too when the promotion begins
		a.startApplication("away", runnelv1.SqlPosition_KIND_LAST_STOPPED_POINT)
		blocks("SQL application away writes to stream left, which would not be writable")
		b.createStream("left", 1)

		a.addApplication("loop", passThrough+" WHERE v < 0", sqlStream("echo"), sqlStream("echo"))
		blocks("SQL application loop reads stream echo, which is fed by a cycle", "loop")

		a.addApplication("stuck", passThrough, sqlStream("orders"), sqlStream("missing"))
		a.awaitApplication("stuck", "output 1.1: arn")
		time.Sleep(5 * time.Second)
		blocks("undelivered output for stream missing", "stuck")

		a.addDelivery("lake")
		a.addApplication("indirect", passThrough, &runnelv1.SqlResource{Kind: &runnelv1.SqlResource_DeliveryStream{DeliveryStream: "lake"}}, sqlStream("echo"))
		blocks("through a delivery stream", "indirect")

		// Each row is in the stream of the cluster that has processed it.
		a.wantRows("left", slices.Repeat(orderRows(0, 1), 4))
		a.stopApplication("away")
		w.check(a.tryPutRows(orderRows(1, 5)))
		b.promote("m", false)
		b.awaitApplication("away", "READY")
		b.startApplication("away", runnelv1.SqlPosition_KIND_LAST_STOPPED_POINT)
		b.wantRows("left", orderRows(1, 5))
	})
}

func TestSQLApplicationNeverRereadsAReplacedSource(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.site(1), w.site(1)
		a.createStream("orders", 1)
		b.mirror("m", a, "orders")
		w.check(a.tryPutRows(orderRows(0, 10)))
		b.promoteAndDeleteMirror()
		a.createStream("passed", 1)
		w.check(errOf(a.client.Mirrors().AllowStreamWrites(w.ctx, &runnelv1.AllowStreamWritesRequest{Stream: "orders"})))
		a.addApplication("pass", passThrough, sqlStream("orders"), sqlStream("passed"))
		a.wantRows("passed", orderRows(0, 10))
		w.wantError(a.tryReverseAll(b, &runnelv1.MirrorSpec{}), stream.CodeInUse, "SQL application pass")

		a.deleteStream("orders")
		a.mirror("by-hand", b, "orders")
		a.awaitApplication("pass", "has been replaced by a mirror's copy")
		a.wantRows("passed", orderRows(0, 10))

		// An application of this cluster may read the copy.
		a.stopApplication("pass")
		a.startApplication("pass", runnelv1.SqlPosition_KIND_TRIM_HORIZON)
		a.wantRows("passed", slices.Repeat(orderRows(0, 10), 2))
	})
}

func TestSQLStandbyRunsWithTheRolesOfItsCluster(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.consumerSite(1, strictIn("111111111111", "eu-west-1")), w.consumerSite(1, strictIn("222222222222", "eu-north-1"))
		addRole := func(s *consumerSite, name string) {
			const trust = `{"Statement":{"Effect":"Allow","Action":"sts:AssumeRole","Principal":{"Service":"kinesisanalytics.amazonaws.com"}}}`
			s.callAWS(awscall.Call{API: "iam", Operation: "CreateRole", Params: map[string][]string{"RoleName": {name}, "AssumeRolePolicyDocument": {trust}}}, nil)
			s.callAWS(awscall.Call{API: "iam", Operation: "PutRolePolicy", Params: map[string][]string{"RoleName": {name}, "PolicyName": {"all"}, "PolicyDocument": {allowEverything}}}, nil)
		}
		a.createOrders()
		m := newHandMirror(a, b)
		for _, name := range []string{"allowed", "roleless"} {
			addRole(a, name)
			a.createStream(name, 1)
			b.createStream(name, 1)
			a.callAWS(awscall.Call{API: "KinesisAnalytics_20150814", Operation: "CreateApplication", Input: fmt.Appendf(nil, `{
				"ApplicationName": %q, "ApplicationCode": "CREATE STREAM o (k INTEGER, v INTEGER); CREATE PUMP p AS INSERT INTO o %s;",
				"Inputs": [{"NamePrefix": "S", "KinesisStreamsInput": {"ResourceARN": %q, "RoleARN": %[5]q}, "InputSchema": {
					"RecordFormat": {"RecordFormatType": "CSV", "MappingParameters": {"CSVMappingParameters": {"RecordRowDelimiter": "\n", "RecordColumnDelimiter": ","}}},
					"RecordColumns": [{"Name": "K", "SqlType": "INTEGER"}, {"Name": "V", "SqlType": "INTEGER"}]}}],
				"Outputs": [{"Name": "O", "KinesisStreamsOutput": {"ResourceARN": %[4]q, "RoleARN": %[5]q}, "DestinationSchema": {"RecordFormatType": "CSV"}}]
			}`, name, passThrough, a.env.Home.ARN("orders"), a.env.Home.ARN(name), "arn:aws:iam::111111111111:role/"+name)}, nil)
			a.startApplication(name, runnelv1.SqlPosition_KIND_TRIM_HORIZON)
		}
		w.check(a.tryPutRows(orderRows(0, 10)))
		a.wantRows("allowed", orderRows(0, 10))
		m.copyRecords("")
		const role = "role arn:aws:iam::222222222222:role/"
		m.apply(role+"allowed", role+"roleless")
		addRole(b, "allowed")
		m.apply(role + "roleless")
		m.promote()
		w.check(b.tryPutRows(orderRows(10, 10)))
		b.wantRows("allowed", orderRows(10, 10))
		b.awaitApplication("roleless", "role/roleless")
		b.wantRows("roleless", nil)
	})
}

func TestSQLInputAndOutputArePromotedTogether(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.site(1), w.site(1)
		for _, name := range []string{"orders", "passed", "other"} {
			a.createStream(name, 1)
		}
		a.addApplication("pass", passThrough, sqlStream("orders"), sqlStream("passed"))
		b.mirror("m", a, "*")
		b.awaitApplication("pass", "standby")
		promote := func(streams ...string) {
			w.check(errOf(b.client.MirrorStreams().PromoteMirrorStreams(w.ctx, &runnelv1.PromoteMirrorStreamsRequest{Name: "m", Streams: streams})))
		}
		for alone, obstacle := range map[string]string{"orders": "pass writes to stream passed", "passed": "pass would stay at the source"} {
			promote(alone)
			b.awaitPromotionObstacle("m", obstacle)
			w.check(b.abortPromotionOf("m", alone))
			b.awaitStatus("m", "the abort has ended", func(m *runnelv1.Mirror) bool { return m.GetPromotion() == nil })
		}
		w.check(a.tryPutRows(orderRows(0, 10)))
		promote("orders", "passed")
		b.awaitRole("orders", mirror.Writable)
		w.await("the new primary accepts puts", func() error { return b.tryPutRows(orderRows(10, 1)) })
		b.wantRows("passed", orderRows(0, 11))
	})
}
