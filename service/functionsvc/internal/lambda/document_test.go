package lambda

import (
	"flag"
	"os"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/service/functionsvc/internal/mapping"
)

var update = flag.Bool("update", false, "rewrite the reference")

func TestDocument(t *testing.T) {
	const file = "../../../../docs/functions/api.md"
	var want strings.Builder
	err := awsapi.WriteDocument(&want, "Lambda operations", (&API{Mappings: new(mapping.Registry)}).Service())
	if err == nil && *update {
		err = os.WriteFile(file, []byte(want.String()), 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(file); string(got) != want.String() {
		t.Errorf("%s is out of date: go test ./service/functionsvc/internal/lambda -update (%v)", file, err)
	}
}
