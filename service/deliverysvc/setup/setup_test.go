package setup

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/stream"
)

var discard = slog.New(slog.DiscardHandler)

// Secrets do not belong in URLs, but one that is put there must not reach the log.
func TestErrorsDoNotRepeatSecrets(t *testing.T) {
	for _, cfg := range []config.Node{
		{LambdaEndpoint: "lambda://key:SECRET@host"},
		{IcebergCatalog: "postgres://runnel:SECRET@db/cat"},
		{IcebergCatalog: "postgres://runnel@db/cat?password=SECRET"},
	} {
		cfg.DataDir = t.TempDir()
		if _, err := Open(t.Context(), &cfg, discard); stream.CodeOf(err) != stream.CodeInvalidArgument || strings.Contains(err.Error(), "SECRET") {
			t.Error(err)
		}
	}
}

func TestCatalogInPostgres(t *testing.T) {
	for _, scheme := range []string{"postgres", "postgresql"} {
		c, err := Open(t.Context(), &config.Node{DataDir: t.TempDir(), IcebergCatalog: scheme + "://runnel@db/cat"}, discard)
		if err != nil {
			t.Fatal(err)
		}
		if sql := c.Iceberg.SQL; sql == nil || sql.At.Address != "db:5432" || sql.At.Name != "cat" {
			t.Errorf("%s: %+v", scheme, sql)
		}
	}
}
