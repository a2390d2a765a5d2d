package tablesvc_test

import (
	"strings"
	"testing"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/service/tablesvc/internal/dynamodb"
)

func TestDocument(t *testing.T) {
	var page strings.Builder
	if err := awsapi.WriteDocument(&page, "DynamoDB operations", dynamodb.Service(nil)); err != nil {
		t.Fatal(err)
	}
	testenv.Golden(t, "../../docs/reference/api/dynamodb.md", page.String())
}
