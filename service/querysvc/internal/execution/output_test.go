package execution

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/runnel-io/runnel/service/internal/lake"
	"github.com/runnel-io/runnel/service/querysvc/internal/executor"
)

// A client repeats an INSERT that is reported as failed, and would then have its rows twice.
func TestCommittedWriteSucceedsDespiteATimeout(t *testing.T) {
	simulate(t, func(t *testing.T, n *node) {
		dir := t.TempDir()
		must(t, os.Mkdir(filepath.Join(dir, "lake"), 0o700))
		var err error
		n.cfg.Lake, err = lake.InDirectory(dir)
		must(t, err)
		n.cfg.Execute = func(ctx context.Context, _ executor.Request, _ executor.Sink) (executor.Stats, error) {
			<-ctx.Done() // the timeout strikes just after the commit
			return executor.Stats{Written: []string{"s3://lake/t/part"}}, nil
		}
		req := n.request("INSERT INTO t SELECT 1")
		req.OutputLocation = "s3://lake/results/"
		id, err := n.Start(t.Context(), req)
		must(t, err)
		pass(2 * timeout)
		n.want(id, Succeeded, "")
	})
}
