package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

// TestSQLService covers what the web console needs and the commands do not use.
func TestSQLService(t *testing.T) {
	t.Parallel()
	n := startDev(t, t.TempDir(), "--quotas", "off")
	u, ctx := newAWSUser(t, n, ""), t.Context()
	c, err := client.New(n.addr)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	u.expect("stream create ones", cli.ExitOK)
	u.putLines("ones", strings.Repeat(`{"n":1}`, 300)) // rows of one record share their ROWTIME
	input := &runnelv1.SqlInput{
		Source: &runnelv1.SqlResource{Kind: &runnelv1.SqlResource_Stream{Stream: "ones"}},
		Schema: &runnelv1.SqlSchema{Columns: []*runnelv1.SqlColumn{{Name: "n", Type: "INTEGER"}}},
	}
	request := func(code string) *runnelv1.PreviewSqlRequest {
		return &runnelv1.PreviewSqlRequest{
			Definition: &runnelv1.SqlDefinition{Code: code, Input: input}, From: &runnelv1.SqlPosition{Kind: runnelv1.SqlPosition_KIND_TRIM_HORIZON},
		}
	}
	// untilProgress returns the rows before the first report that covers the record.
	untilProgress := func(ctx context.Context, req *runnelv1.PreviewSqlRequest) (batches []*runnelv1.SqlRows, _ *runnelv1.SqlProgress, _ error) {
		events, err := c.SQL().PreviewSql(ctx, req)
		for err == nil {
			var event *runnelv1.PreviewSqlResponse
			if event, err = events.Recv(); event.GetProgress().GetInputRecords() > 0 {
				return batches, event.GetProgress(), nil
			}
			batches = append(batches, event.GetRows())
		}
		return nil, nil, err
	}

	t.Run("editor", func(t *testing.T) {
		names, err := c.SQL().GetSqlVocabulary(ctx, &runnelv1.GetSqlVocabularyRequest{})
		if !slices.Contains(names.GetKeywords(), "PUMP") || !slices.Contains(names.GetFunctions(), "RANDOM_CUT_FOREST") || !slices.Contains(names.GetTypes(), "DECIMAL") {
			t.Errorf("vocabulary: %v, %v", names, err)
		}
		checked, err := c.SQL().ValidateSql(ctx, &runnelv1.ValidateSqlRequest{Definition: request("SELECT\n'é', nope FROM ones").GetDefinition()})
		if e := checked.GetErrors(); len(e) != 1 || e[0].GetLine() != 2 || e[0].GetColumn() != 6 || e[0].GetEndColumn() != 9 || len(checked.GetStreams()) != 1 {
			t.Errorf("validation: %v, %v", checked, err)
		}
	})

	for _, perSecond := range []uint32{0, 10} {
		t.Run(fmt.Sprint("rate ", perSecond), func(t *testing.T) {
			req := request("SELECT a.n FROM ones a, ones b")
			req.MaxRowsPerSecond, req.UntilCaughtUp = perSecond, perSecond == 0
			batches, progress, err := untilProgress(t.Context(), req)
			var sent, skipped, largest uint64
			for _, b := range batches {
				rows := uint64(len(b.GetRows()))
				sent, skipped, largest = sent+rows, skipped+b.GetSkipped(), max(largest, rows)
			}
			if sent+skipped != 90_000 || progress.GetOutputRows() != 90_000 || (skipped > 0) != (perSecond > 0) || largest > 3000 {
				t.Errorf("%d rows sent, %d skipped, %d in one message; progress %v, error %v", sent, skipped, largest, progress, err)
			}
		})
	}

	t.Run("limit of rows per input row", func(t *testing.T) {
		req := request("SELECT a.n FROM ones a, ones b, ones c, ones d, ones e, ones f")
		req.MaxRowsPerSecond = 1
		if _, _, err := untilProgress(t.Context(), req); stream.CodeOf(err) != stream.CodeLimitExceeded {
			t.Errorf("got %v, want a limit", err)
		}
	})

	t.Run("empty requests", func(t *testing.T) {
		_, _, previewErr := untilProgress(ctx, &runnelv1.PreviewSqlRequest{})
		_, discoverErr := c.SQL().DiscoverInputSchema(ctx, &runnelv1.DiscoverInputSchemaRequest{})
		_, createErr := c.SQL().CreateApplication(ctx, &runnelv1.CreateApplicationRequest{})
		_, updateErr := c.SQL().UpdateApplication(ctx, &runnelv1.UpdateApplicationRequest{Application: "a"})
		for i, err := range []error{previewErr, discoverErr, createErr, updateErr} {
			if stream.CodeOf(err) != stream.CodeInvalidArgument {
				t.Errorf("call %d: %v", i, err)
			}
		}
	})

	for i := range 52 { // more than one page; drafts need no input
		name := fmt.Sprintf("000000000000/eu-west-%d/a%02d", 1+i/51, 99-i)
		if _, err := c.SQL().CreateApplication(ctx, &runnelv1.CreateApplicationRequest{Application: name}); err != nil {
			t.Fatal(err)
		}
	}
	u.expectLines("app list", 53)
	u.expectLines("app list --region eu-west-1", 52)
	u.expect("app describe a99 --region eu-west-1", cli.ExitOK, "status READY")
}
