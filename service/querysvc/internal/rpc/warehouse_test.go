package rpc

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/lake/warehouses"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/service/internal/warehouse"
)

func TestScriptsOfChartsOnlyRead(t *testing.T) {
	// The port is invalid, because these scripts must be rejected without a connection.
	servers := warehouses.List{{Name: "w", Host: "127.0.0.1", Port: "none", Login: &warehouses.Login{}}}
	s := &Server{Warehouses: warehouse.New(warehouse.Config{Servers: servers, Concurrency: 1, Timeout: time.Minute})}
	for _, req := range []*runnelv1.RunQueryRequest{{ReadOnly: true}, {SkipHistory: true}} {
		req.Warehouse, req.Sql = "w", "SELECT 1; DROP TABLE t"
		if err := s.runScript(t.Context(), "", req, nil); err == nil || !strings.Contains(err.Error(), "only reads") {
			t.Errorf("%v: got %v", req, err)
		}
	}
}

func TestEachResultOfAScriptHasMaxRows(t *testing.T) {
	ctx, sent := t.Context(), make(chan *runnelv1.RunQueryResponse, 1)
	out := scriptSink{&sink{maxRows: 1, pending: &runnelv1.RunQueryResponse{}, send: func(r *runnelv1.RunQueryResponse) error {
		sent <- r
		return nil
	}}}
	for range 2 {
		err := errors.Join(out.Columns(ctx, []warehouse.Column{{Name: "n"}}), out.Row(ctx, []*string{nil}), out.Done(ctx, warehouse.Summary{Command: "SELECT"}))
		if r := <-sent; err != nil || len(r.Columns) != 1 || len(r.Rows) != 1 || r.Summary.Command != "SELECT" {
			t.Fatalf("got %v, %v", r, err)
		}
	}
}
