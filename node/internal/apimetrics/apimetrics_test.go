package apimetrics

import (
	"context"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

func TestAFailedRecordFailsItsCallInEachKindOfResponse(t *testing.T) {
	for code, want := range map[stream.Code]float64{stream.CodeUnavailable: 1, stream.CodeValidation: 0} {
		failure := &stream.Error{Code: code}
		for _, resp := range []any{
			&runnelv1.PutDeliveryResponse{Results: []*runnelv1.PutResult{{}, {Error: wire.FromError(failure)}}},
			&wire.DeliveryAnswer{Results: []wire.PutResult{{}, {Err: failure}}},
		} {
			reg := prometheus.NewRegistry()
			if _, err := NewCalls(reg, "grpc").unary(t.Context(), nil, nil, func(context.Context, any) (any, error) { return resp, nil }); err != nil {
				t.Fatal(err)
			}
			families, err := reg.Gather()
			if err != nil || families[1].GetName() != "runnel_api_failed_calls_total" {
				t.Fatal(families, err)
			}
			if got := families[1].GetMetric()[0].GetCounter().GetValue(); got != want {
				t.Errorf("%T with %v counts as %v failed calls, want %v", resp, code, got, want)
			}
		}
	}
}
