package node_test

import (
	"cmp"
	"errors"
	"io"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/node"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

// queryUser calls runnel.v1.QueryService with one key in one region.
type queryUser struct {
	*consoleUser
	api    runnelv1.QueryServiceClient
	region string
}

func startQueries(t *testing.T) *consoleUser {
	return startConsole(t, func(cfg *node.Config) { cfg.Auth = auth.Strict })
}

func (u *consoleUser) queryUser(spec client.KeySpec, region string) queryUser {
	if spec.Policies == nil {
		spec.Policies = []string{`{"Statement":{"Effect":"Allow","Action":"*","Resource":"*"}}`}
	}
	k, err := u.node.Client(u.t).CreateKey(u.t.Context(), spec)
	u.must(err)
	return queryUser{u, u.node.Client(u.t, client.WithKey(k.ID, k.Secret, "")).Queries(), region}
}

func barChart(name string) *runnelv1.Chart {
	return &runnelv1.Chart{Name: name, Type: runnelv1.ChartType_CHART_TYPE_BAR, Sql: "SELECT 1, 2"}
}

func (u queryUser) put(c *runnelv1.Chart) error {
	_, err := u.api.PutChart(u.t.Context(), &runnelv1.PutChartRequest{Region: u.region, Chart: c})
	return err
}

func (u queryUser) delete(name string) error {
	_, err := u.api.DeleteChart(u.t.Context(), &runnelv1.DeleteChartRequest{Region: u.region, Name: name})
	return err
}

func (u queryUser) list() []*runnelv1.Chart {
	resp, err := u.api.ListCharts(u.t.Context(), &runnelv1.ListChartsRequest{Region: u.region})
	u.must(err)
	return resp.Charts
}

// run returns all responses of a query merged into one.
func (u queryUser) run(req *runnelv1.RunQueryRequest) (*runnelv1.RunQueryResponse, error) {
	req.Region = cmp.Or(req.Region, u.region)
	call, err := u.api.RunQuery(u.t.Context(), req)
	u.must(err)
	for all := (&runnelv1.RunQueryResponse{}); ; {
		resp, err := call.Recv()
		if errors.Is(err, io.EOF) {
			return all, nil
		} else if err != nil {
			return nil, err
		}
		proto.Merge(all, resp)
	}
}

func (u queryUser) wantCharts(want ...*runnelv1.Chart) {
	u.t.Helper()
	if got := u.list(); !slices.EqualFunc(got, want, func(a, b *runnelv1.Chart) bool { return proto.Equal(a, b) }) {
		u.t.Fatalf("got the charts %v, want %v", got, want)
	}
}

func (u queryUser) wantError(err error, code stream.Code) {
	u.t.Helper()
	if err == nil || stream.CodeOf(err) != code {
		u.t.Fatalf("got %v, want an error with the code %v", err, code)
	}
}

func TestChartsBelongToAnAccountAndRegion(t *testing.T) {
	t.Parallel()
	n := startQueries(t)
	const account, region = "222222222222", "eu-west-1"
	u := n.queryUser(client.KeySpec{Account: account}, region)
	u.wantCharts()
	if n.node.KV().InUse() {
		t.Fatal("listing charts wrote to the store")
	}
	first := &runnelv1.Chart{
		Name: "z/in/out: é *", Type: runnelv1.ChartType_CHART_TYPE_SCATTER, Sql: "SELECT * FROM t", Database: "d", Workgroup: "w",
		X: "x", Y: []string{"a", "b"}, Series: "s", Stream: "t", StreamSeconds: 60,
	}
	u.must(errors.Join(u.put(barChart(first.Name)), u.put(barChart("a")), u.put(first)))
	_, err := u.api.PutChart(t.Context(), &runnelv1.PutChartRequest{Region: region, Chart: first, CreateOnly: true})
	u.wantError(err, stream.CodeInUse)
	for _, change := range []*runnelv1.Chart{
		{Name: "a\nb"},
		{Name: strings.Repeat("n", 129)},
		{Type: 9},
		{Sql: "DROP TABLE t"},
		{Sql: "SELECT 1; DROP TABLE t"},
		{Sql: "SELECT 1" + strings.Repeat(" ", 16<<10)},
		{Y: []string{""}},
		{X: strings.Repeat("x", 256)},
		{StreamSeconds: 1},
		{Stream: "a/b/c"},
	} {
		bad := barChart("a")
		proto.Merge(bad, change)
		if err := u.put(bad); stream.CodeOf(err) != stream.CodeValidation {
			t.Errorf("%.100v: got %v, want a validation error", change, err)
		}
	}
	u.wantError(u.put(nil), stream.CodeValidation)
	u.wantError(queryUser{n, u.api, region + "/z"}.put(first), stream.CodeValidation)
	for _, other := range []queryUser{{n, u.api, ""}, n.queryUser(client.KeySpec{}, region)} {
		other.wantCharts()
		other.wantError(other.delete("a"), stream.CodeNotFound)
	}
	u.wantCharts(first, barChart("a"))

	policy := `{"Statement":{"Effect":"Allow","Action":"runnel:*Chart","Resource":"arn:aws:runnel:eu-west-1:222222222222:chart/z*"}}`
	limited := n.queryUser(client.KeySpec{Account: account, User: "bob", Policies: []string{policy}}, region)
	u.wantError(limited.put(barChart("a")), stream.CodeAccessDenied)
	u.wantError(limited.delete("a"), stream.CodeAccessDenied)
	_, err = limited.run(&runnelv1.RunQueryRequest{Sql: "SHOW DATABASES"})
	u.wantError(err, stream.CodeAccessDenied)
	u.must(limited.delete(first.Name))
	const likeStream = "000000000000/us-east-1/orders"
	u.must(errors.Join(u.put(barChart(likeStream)), u.delete(likeStream)))
	u.wantCharts(barChart("a"))
}

func TestChartLimitHoldsForConcurrentWriters(t *testing.T) {
	t.Parallel()
	u := startQueries(t).queryUser(client.KeySpec{}, "")
	var writers sync.WaitGroup
	for w := range 3 {
		writers.Go(func() {
			for i := range 35 {
				c := barChart(strconv.Itoa(100*w + i))
				c.Sql += strings.Repeat(" ", 12<<10) // the list spans several pages of the store
				if err := u.put(c); err != nil && !strings.Contains(err.Error(), "100 charts") {
					t.Error(err)
				}
			}
		})
	}
	writers.Wait()
	all := u.list()
	if len(all) != 100 {
		t.Fatalf("got %d charts, want 100", len(all))
	}
	u.must(errors.Join(u.put(all[0]), u.delete(all[0].Name), u.put(barChart("new"))))
}

func TestRunQueryStreamsRows(t *testing.T) {
	testenv.IntegrationOnly(t)
	if _, err := exec.LookPath("duckdb"); err != nil {
		testenv.Missing(t, "duckdb", "see docs/services/query/overview.md")
	}
	t.Parallel()
	n := startQueries(t)
	u := n.queryUser(client.KeySpec{Account: "222222222222"}, "eu-west-1")
	const total = 5000
	for _, limit := range []uint64{0, total, total - 1} {
		got, err := u.run(&runnelv1.RunQueryRequest{Sql: "SELECT range AS n, '', NULL FROM range(?) ORDER BY 1", Parameters: []string{strconv.Itoa(total)}, MaxRows: limit})
		u.must(err)
		want := cmp.Or(limit, total)
		if s := got.Summary; len(got.Columns) != 3 || got.Columns[0].Type != "bigint" || len(got.Rows) != int(want) || s.Rows != want || s.Truncated != (want < total) || s.Id == "" {
			t.Fatalf("limit %d: got %v, %d rows, %v", limit, got.Columns, len(got.Rows), s)
		}
		for i, row := range got.Rows {
			if row.Values[0] != strconv.Itoa(i) || !slices.Equal(row.Nulls, []uint32{2}) {
				t.Fatalf("row %d is %v", i, row)
			}
		}
	}

	const create = "CREATE DATABASE d"
	for _, req := range []*runnelv1.RunQueryRequest{
		{Sql: create, ReadOnly: true},
		{Sql: create, SkipHistory: true},
		{Sql: create, Workgroup: "missing"},
		{Sql: "SELECT 1 FROM orders", Region: "us-east-1", Stream: &runnelv1.QueryStreamRange{Name: "orders"}}, // of another account
		{Sql: "SELECT 1", Stream: &runnelv1.QueryStreamRange{Name: "000000000000/us-east-1/orders"}},
		{Sql: "SELECT 1", Stream: &runnelv1.QueryStreamRange{Name: "s", FromMs: 2, ToMs: 1}},
	} {
		if _, err := u.run(req); err == nil || stream.CodeOf(err) == stream.CodeInternal {
			t.Errorf("%v: got %v, want a rejection", req, err)
		}
	}
	_, err := u.run(&runnelv1.RunQueryRequest{Sql: create})
	u.must(err)

	n.want(n.signIn(n.key(client.KeySpec{User: "ann"}, "*"), "runnel-console"), "ann")
	n.want(n.kinesis("PutRecord", `{"StreamName":"orders","PartitionKey":"k","Data":"eyJhIjoxfQ=="}`), "SequenceNumber")
	n.want(n.grpc("QueryService/RunQuery", &runnelv1.RunQueryRequest{Sql: "SELECT 'rows: ' || count(*) FROM orders", Stream: &runnelv1.QueryStreamRange{Name: "orders"}}), "rows: 1")
	n.wantReads(1, "ann")
}
