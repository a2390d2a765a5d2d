package functionsvc_test

import (
	"strings"
	"testing"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/service/functionsvc/internal/async"
	"github.com/runnel-io/runnel/service/functionsvc/internal/lambda"
	"github.com/runnel-io/runnel/service/functionsvc/internal/mapping"
)

func TestDocument(t *testing.T) {
	var page strings.Builder
	if err := awsapi.WriteDocument(&page, "Lambda operations", (&lambda.API{Mappings: new(mapping.Registry), More: new(async.Events).Operations(lambda.FunctionOf)}).Service()); err != nil {
		t.Fatal(err)
	}
	testenv.Golden(t, "../../docs/reference/api/lambda.md", page.String())
}
