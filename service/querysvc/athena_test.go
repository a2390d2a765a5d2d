package querysvc_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/service/querysvc/internal/athena"
)

func TestDocument(t *testing.T) {
	rest, json := athena.Services(nil, nil, nil, nil)
	rest.Target = json.Target
	var page strings.Builder
	if err := awsapi.WriteDocument(&page, "Athena operations", rest); err != nil {
		t.Fatal(err)
	}
	testenv.Golden(t, "../../docs/reference/api/athena.md", page.String())
}

// SDKs do not send these requests. test/clients covers those that they do.
func TestMembersInTheURI(t *testing.T) {
	rest, json := athena.Services(nil, nil, nil, nil)
	handler := awsapi.New(awsapi.Config{Services: []awsapi.Service{rest, json}})
	for _, c := range []struct{ request, body, want string }{
		{"GET /workgroups?MaxResults=many", "", "MaxResults must be one valid"},
		{"GET /workgroups?MaxResults=1&MaxResults=2", "", "MaxResults must be one valid"},
		{"GET /workgroups?MaxResults=51", "", "less than or equal to 50"},
		{"GET /workgroups?NextToken=%21", "", "NextToken is not valid"},
		{"GET /workgroups/a%2Fb", "", "regular expression"},
		{"GET /query-executions/%FF", "", "QueryExecutionId must be one valid"},
		{"DELETE /workgroups/a?RecursiveDeleteOption=yes", "", "RecursiveDeleteOption must be one valid"},
		{"GET /data-catalogs/label?Name=query", `{"Name": "body"}`, "DataCatalog label was not found"},
		{"GET /data-catalogs/label", "null", "Exception"},
		{"POST /query-executions?QueryString=SELECT+1", "", "must not be null"},
		{"POST /workgroups", `{"Name": "a", "Configuration": {"MonitoringConfiguration": {"a": 1}}}`, "does not support Configuration.MonitoringConfiguration"},
	} {
		method, target, _ := strings.Cut(c.request, " ")
		r, w := httptest.NewRequest(method, "http://127.0.0.1"+target, strings.NewReader(c.body)), httptest.NewRecorder()
		date := time.Now().UTC().Format("20060102T150405Z")
		r.Header.Set("X-Amz-Date", date)
		r.Header.Set("Authorization", "AWS4-HMAC-SHA256 Credential=any/"+date[:8]+"/us-east-1/athena/aws4_request, SignedHeaders=host, Signature=0")
		if handler.ServeHTTP(w, r); w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), c.want) {
			t.Errorf("%s: got %d %s, want %q", c.request, w.Code, w.Body, c.want)
		}
	}
}
