// Package otlp sends spans to an OpenTelemetry collector, as OTLP over HTTP.
package otlp

import (
	"context"
	"fmt"
	"log/slog"
	"net/url"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	"go.opentelemetry.io/otel/sdk/resource"
	"go.opentelemetry.io/otel/sdk/trace"

	"github.com/runnel-io/runnel/internal/host/tracing"
)

// Config says where spans go, and how many.
type Config struct {
	Endpoint string  // URL; without a path it is /v1/traces
	Sampled  float64 // part of the calls that bring no trace of their own, up to 1
	Version  string  // of this program
	Logger   *slog.Logger
}

// Open makes a tracer. It does not wait for the collector: what that does not take is
// dropped, and never holds up a call.
func Open(ctx context.Context, cfg Config) (*tracing.Tracer, error) {
	u, err := url.Parse(cfg.Endpoint)
	if err != nil {
		return nil, fmt.Errorf("trace collector address: %w", err)
	}
	if u.Path == "" || u.Path == "/" {
		u.Path = "/v1/traces"
	}
	exporter, err := otlptracehttp.New(ctx, otlptracehttp.WithEndpointURL(u.String()))
	if err != nil {
		return nil, fmt.Errorf("export traces to %s: %w", u.Redacted(), err)
	}
	otel.SetErrorHandler(otel.ErrorHandlerFunc(func(err error) { cfg.Logger.Warn("cannot export traces", "error", err) }))
	p := trace.NewTracerProvider(
		trace.WithBatcher(exporter), trace.WithSampler(trace.ParentBased(trace.TraceIDRatioBased(cfg.Sampled))),
		trace.WithResource(resource.NewSchemaless(attribute.String("service.name", "runnel"), attribute.String("service.version", cfg.Version))),
	)
	return tracing.New(p, p.Shutdown), nil
}
