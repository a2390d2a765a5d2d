package poller

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/service/functionsvc/internal/invoker"
	"github.com/runnel-io/runnel/service/functionsvc/internal/mapping"
)

func TestReportDescribesTheLastFailure(t *testing.T) {
	const returned, raised = `{"executedVersion":"$LATEST","functionError":null,"statusCode":200}`, `{"executedVersion":"$LATEST","functionError":"Unhandled","statusCode":200}`
	malformed := func(context.Context, batch) (invoker.Result, error) {
		return invoker.Result{Payload: []byte(`{"batchItemFailures":[{"foo":1}]}`)}, nil
	}
	for name, c := range map[string]struct {
		first, later    handler
		retries         int
		responseContext string
	}{
		"an error after a response": {reportUppercase, failOn("X"), 1, raised},
		"a response after an error": {failOn("X"), reportUppercase, 1, returned},
		"a malformed response":      {malformed, malformed, 1, returned},
		"too old while failing":     {failOn("X"), failOn("X"), mapping.Unlimited, ""},
	} {
		simulate(t, func(w *world) {
			w.handle(func(ctx context.Context, b batch) (invoker.Result, error) {
				w.handle(c.later)
				return c.first(ctx, b)
			})
			w.put("X")
			w.skip(time.Hour)
			w.connect(func(s *mapping.Spec) { s.MaxRetries, s.MaxAgeSeconds, s.ReportFailures = c.retries, 3605, true })
			w.start("a")
			w.expect(15, "X( X)+")

			files, _ := filepath.Glob(w.buckets + "/failures/aws/lambda/*/*/2000/01/01/*")
			if len(files) != 1 {
				w.t.Fatalf("%s: got the reports %v", name, files)
			}
			var report struct {
				Timestamp       time.Time
				ResponseContext json.RawMessage
			}
			text, err := os.ReadFile(files[0])
			w.Must(err)
			if w.Must(json.Unmarshal(text, &report)); string(report.ResponseContext) != c.responseContext {
				w.t.Errorf("%s: got the responseContext %s", name, report.ResponseContext)
			}
			if at := report.Timestamp; at.Hour() != 1 || !strings.HasPrefix(filepath.Base(files[0]), at.Format("2006-01-02T15.04.05-")) {
				w.t.Errorf("%s: the report of %v is named %s", name, at, filepath.Base(files[0]))
			}
		})
	}
}
