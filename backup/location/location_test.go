package location

import (
	"strings"
	"testing"

	"github.com/runnel-io/runnel/stream"
)

// Secrets do not belong in URLs, but one that is put there must not reach the log.
func TestErrorsDoNotRepeatSecrets(t *testing.T) {
	for _, text := range []string{"s3://key:SECRET@bucket/all", "s3://bucket/all?key=SECRET", "gs://key:SECRET@bucket/all"} {
		if _, err := Open(t.Context(), text); stream.CodeOf(err) != stream.CodeInvalidArgument || strings.Contains(err.Error(), "SECRET") {
			t.Error(err)
		}
	}
}
