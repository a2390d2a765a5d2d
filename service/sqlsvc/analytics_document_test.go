package sqlsvc_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/analytics"
)

func TestDocuments(t *testing.T) {
	for i, s := range []awsapi.Service{analytics.V1(nil), analytics.V2(nil)} {
		file := fmt.Sprintf("../../docs/reference/api/analytics-v%d.md", i+1)
		s.Operations = slices.DeleteFunc(s.Operations, func(op awsapi.Operation) bool { return op.Doc == "" })
		var want strings.Builder
		if err := awsapi.WriteDocument(&want, fmt.Sprintf("Kinesis Data Analytics operations, version %d", i+1), s); err != nil {
			t.Fatal(err)
		}
		testenv.Golden(t, file, want.String())
	}
}
