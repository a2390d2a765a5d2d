package rpc

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/runnel-io/runnel/internal/testkit/clustertest"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

// Only an upload that the client has closed may look complete. synctest also finds leaked goroutines.
func TestReceiveZip(t *testing.T) {
	type part = *runnelv1.DeployFunctionRequest
	type upload struct {
		parts    chan part
		stopping chan struct{}
		cancel   func()
	}
	for want, end := range map[string]func(upload){
		"ab <nil>":          func(u upload) { close(u.parts) },
		"context canceled":  func(u upload) { u.cancel() },
		"shutting down":     func(u upload) { close(u.stopping) },
		"took longer":       func(upload) {},
		"the first message": func(u upload) { u.parts <- &runnelv1.DeployFunctionRequest{Function: "other"} },
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			u := upload{make(chan part, 2), make(chan struct{}), cancel}
			u.parts <- &runnelv1.DeployFunctionRequest{Zip: []byte("b")}
			end(u)
			zip := (&Server{Stopping: u.stopping}).receiveZip(ctx, []byte("a"), func() (part, error) {
				select {
				case p, ok := <-u.parts:
					if !ok {
						return nil, io.EOF
					}
					return p, nil
				case <-ctx.Done():
					return nil, ctx.Err()
				}
			})
			defer zip.Close()
			data, err := io.ReadAll(zip)
			if got := fmt.Sprintf("%s %v", data, err); !strings.Contains(got, want) {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}

// The server has no stores, so these requests are rejected before they reach any.
func TestInvalidRequests(t *testing.T) {
	s, ctx := &Server{Home: stream.Realm{Account: "000000000000", Region: "us-east-1"}}, t.Context()
	failure := func(_ any, err error) error { return err }
	for want, err := range map[string]error{
		"invalid region":      failure(s.ListTriggers(ctx, &runnelv1.ListTriggersRequest{Region: "a/b"})),
		"earlier response":    failure(s.ListFunctions(ctx, &runnelv1.ListFunctionsRequest{After: strings.Repeat("x", 100)})),
		"not a function name": failure(s.DeleteFunction(ctx, &runnelv1.DeleteFunctionRequest{})),
		"not in the account":  failure(s.DescribeFunction(ctx, &runnelv1.DescribeFunctionRequest{Function: "111111111111:function:f"})),
		"not valid JSON":      failure(s.InvokeFunction(ctx, &runnelv1.InvokeFunctionRequest{Function: "f", Payload: []byte("{")})),
		"invalid cursor":      failure(s.GetFunctionLogs(ctx, &runnelv1.GetFunctionLogsRequest{Function: "f", Cursor: []byte("[1]")})),
		"the limit is":        failure(s.GetFunctionLogs(ctx, &runnelv1.GetFunctionLogsRequest{Function: "f", Limit: 10_001})),
		"invalid trigger ID":  failure(s.UpdateTrigger(ctx, &runnelv1.UpdateTriggerRequest{Id: "*"})),
		"KIND_AT_TIMESTAMP":   failure(s.CreateTrigger(ctx, &runnelv1.CreateTriggerRequest{Function: "f", From: &runnelv1.From{TimestampMs: 1}})),
	} {
		clustertest.WantCode(t, err, stream.CodeValidation, want)
	}
}
