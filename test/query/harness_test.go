//go:build faults

package query

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"io"
	"net/http"
	"testing"

	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// endless keeps a core busy and writes no output, so a closed pipe does not end it.
const endless = "SELECT max(hash(range)) FROM range(1000000000000000)"

type node struct {
	*processes.Node
	buckets string
}

func start(t testing.TB, flags ...string) node {
	buckets := t.TempDir()
	return node{processes.StartCluster(t, processes.Runnel(t), 1, append(flags, "--delivery-to", buckets)...)[0], buckets}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// response has the members that the tests read, of all operations.
type response struct {
	ID             string `json:"QueryExecutionId"`
	QueryExecution struct {
		Status struct{ State, StateChangeReason string }
	}
	ResultSet struct {
		Rows []struct {
			Data []struct{ VarCharValue string }
		}
	}
}

// athena calls an operation, and retries server errors as an SDK does.
func (n node) athena(t testing.TB, operation string, input map[string]string) (out response) {
	t.Helper()
	body, err := json.Marshal(input)
	must(t, err)
	testenv.Eventually(t, operation+" succeeds", func() bool {
		req, err := http.NewRequest(http.MethodPost, n.URL(), bytes.NewReader(body))
		must(t, err)
		req.Header.Set("Content-Type", "application/x-amz-json-1.1")
		req.Header.Set("X-Amz-Target", "AmazonAthena."+operation)
		req.Header.Set("X-Amz-Date", "20260101T000000Z")
		req.Header.Set("Authorization", "AWS4-HMAC-SHA256 Credential=test/20260101/us-east-1/athena/aws4_request, SignedHeaders=host, Signature=0")
		resp, err := http.DefaultClient.Do(req)
		must(t, err)
		defer resp.Body.Close()
		data, err := io.ReadAll(resp.Body)
		if err != nil || resp.StatusCode/100 == 4 {
			t.Fatalf("%s: %s, %v", operation, data, err)
		}
		return resp.StatusCode == http.StatusOK && json.Unmarshal(data, &out) == nil
	})
	return out
}

// begin starts a query, and returns the input of the operations on it.
func (n node) begin(t testing.TB, sql string) map[string]string {
	started := n.athena(t, "StartQueryExecution", map[string]string{"QueryString": sql, "ClientRequestToken": rand.Text() + rand.Text()})
	return map[string]string{"QueryExecutionId": started.ID}
}

func (n node) await(t testing.TB, query map[string]string, state string) {
	t.Helper()
	testenv.Eventually(t, "the query is "+state, func() bool {
		status := n.athena(t, "GetQueryExecution", query).QueryExecution.Status
		if status.State != state && status.State != "QUEUED" && status.State != "RUNNING" {
			t.Fatalf("the query is %v, want %s", status, state)
		}
		return status.State == state
	})
}

// run returns the first page of a statement's result.
func (n node) run(t testing.TB, sql string) response {
	t.Helper()
	query := n.begin(t, sql)
	n.await(t, query, "SUCCEEDED")
	return n.athena(t, "GetQueryResults", query)
}
