package querycmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/sqltext"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

// runScript sends the whole script, because its statements share a session.
func (q *batchQuery) runScript(ctx context.Context, c *client.Client, args []string) error {
	if q.warehouse == "" { // probably an unset variable; the script must not run on the catalog
		return cli.Usage("--warehouse needs a name")
	}
	if q.database+q.workgroup+q.stream+q.from+q.to != "" || len(q.parameters) > 0 {
		return cli.Usage("--warehouse cannot be combined with --database, --workgroup, --stream, --from, --to or --parameter")
	}
	script, err := q.script(args)
	if err != nil {
		return err
	}
	// An older node ignores Warehouse, and would run a DROP TABLE on its catalog. It rejects a range without a stream.
	results, err := c.Queries().RunQuery(ctx, &runnelv1.RunQueryRequest{Region: q.Region, Warehouse: q.warehouse, Sql: script, Stream: &runnelv1.QueryStreamRange{}})
	if err != nil {
		return err
	}
	for {
		s, err := sqltext.PrintResult(q.Out, q.Config.Output, untilSummary(results.Recv))
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		case cli.Terminal(q.Err) || strings.HasPrefix(s.GetCommand(), "COPY ("): // it has skipped rows
			fmt.Fprintf(q.Err, "-- %s: %s\n", s.GetCommand(), describe(s))
		}
		q.printWarnings(s)
	}
}

// untilSummary returns a function that receives the result of one statement.
func untilSummary(receive func() (*runnelv1.RunQueryResponse, error)) func() (*runnelv1.RunQueryResponse, error) {
	ended := false
	return func() (*runnelv1.RunQueryResponse, error) {
		if ended {
			return nil, io.EOF
		}
		part, err := receive()
		ended = part.GetSummary() != nil
		return part, err
	}
}
