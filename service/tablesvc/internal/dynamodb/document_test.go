package dynamodb

import (
	"flag"
	"os"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/api/awsapi"
)

var update = flag.Bool("update", false, "rewrite docs/dynamodb-api.md")

func TestDocument(t *testing.T) {
	const file = "../../../../docs/dynamodb-api.md"
	var want strings.Builder
	if err := awsapi.WriteDocument(&want, "DynamoDB operations", Service(nil)); err != nil {
		t.Fatal(err)
	}
	if *update {
		if err := os.WriteFile(file, []byte(want.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(file); string(got) != want.String() {
		t.Errorf("%s is out of date: go test ./service/tablesvc/internal/dynamodb -update (%v)", file, err)
	}
}
