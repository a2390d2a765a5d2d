package querysvc_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/service/internal/lake"
	"github.com/runnel-io/runnel/service/querysvc/internal/executor"
	"github.com/runnel-io/runnel/service/querysvc/internal/trino"
)

// The engine has no client and no catalog, so these statements must fail before they need either.
func TestRejectedBeforeTrino(t *testing.T) {
	e := &trino.Engine{Lake: &lake.Lake{}, Local: executor.New(executor.Config{Lake: &lake.Lake{}})}
	for sql, want := range map[string]string{
		"EXPLAIN ANALYZE DELETE FROM t": "read-only", "UNLOAD (SELECT 1) TO 's3://b/f/' WITH (format = 'JSON')": "read-only", "DROP VIEW v": "read-only",
		"FROM t": "only Athena's SQL", "COPY (SELECT 1) TO 's3://b/f'": "only Athena's SQL", "UPDATE t": "only Athena's SQL", "SELECT 1; SELECT 2": "only Athena's SQL",
		"CALL system.flush_metadata_cache()": "not supported", "DROP CATALOG c": "not supported", "ALTER TABLE t EXECUTE add_files(location => 's3://b/')": "line 1:",
		"EXECUTE IMMEDIATE 'SELECT 1'": "line 1:",
	} {
		if _, err := e.Run(t.Context(), executor.Request{SQL: sql, ReadOnly: true}, nil); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", sql, err, want)
		}
	}
}
