package dynamodb

import (
	"strings"
	"testing"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

func TestDocument(t *testing.T) {
	var page strings.Builder
	if err := awsapi.WriteDocument(&page, "DynamoDB operations", Service(nil)); err != nil {
		t.Fatal(err)
	}
	testenv.Golden(t, "../../../../docs/dynamodb-api.md", page.String())
}
