package analytics

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/api/awsapi"
)

var update = flag.Bool("update", false, "rewrite the reference pages")

func TestDocuments(t *testing.T) {
	for i, s := range []awsapi.Service{V1(nil), V2(nil)} {
		file := fmt.Sprintf("../../../../docs/analytics-v%d-api.md", i+1)
		s.Operations = slices.DeleteFunc(s.Operations, func(op awsapi.Operation) bool { return op.Doc == "" })
		var want strings.Builder
		if err := awsapi.WriteDocument(&want, fmt.Sprintf("Kinesis Data Analytics operations, version %d", i+1), s); err != nil {
			t.Fatal(err)
		}
		if *update {
			if err := os.WriteFile(file, []byte(want.String()), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if got, err := os.ReadFile(file); string(got) != want.String() {
			t.Errorf("%s is out of date: go test ./service/sqlsvc/internal/analytics -update (%v)", file, err)
		}
	}
}
