package execution

import (
	"context"
	"io"

	"github.com/runnel-io/runnel/service/querysvc/internal/results"
)

// keep puts a file into this node's spool. If the cluster has an object store, it also copies the file there, so
// that it outlives the node. A query does not fail because that store is down.
func (o *output) keep(ctx context.Context, name string, file *results.File) error {
	if copies := o.m.cfg.Copies; copies != nil {
		err := copies.PutResult(ctx, name, file.Contents())
		if o.result.Copied = o.result.Copied || err == nil; err != nil {
			o.m.cfg.Logger.Warn("cannot copy the result of a query to the object store; only this node has it", "query", o.q.record.ID, "error", err)
		}
	}
	return file.Keep()
}

// openKept reads what keep has stored, from an offset to its size. It asks another node only if the object store
// fails, because finding out that a node is lost takes longer than clients wait.
func (m *Manager) openKept(ctx context.Context, r *Record, name string, offset, size int64) io.ReadCloser {
	if copies := m.cfg.Copies; copies != nil && r.Result.Copied && offset < size && !m.cfg.Spool.Has(name, size) {
		if stored, err := copies.OpenResult(ctx, name, offset); err == nil {
			return results.Exactly(stored, size-offset)
		}
	}
	return io.NopCloser(&spoolReader{ctx, m.cfg.Peers, r.Node, name, offset, size})
}
