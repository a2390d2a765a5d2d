//go:build real

package dynamodb

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/freeport"
	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

type object = map[string]any

// server is the loopback address of a DynamoDB API.
type server string

func startRunnel(t *testing.T) server {
	return server(processes.StartDev(t, processes.Runnel(t), "--quotas", "on").HTTP)
}

func startDynoxide(t *testing.T) server {
	addr, err := freeport.Addr()
	if err != nil {
		t.Fatal(err)
	}
	host, port, _ := strings.Cut(addr, ":")
	processes.Program{Binary: "../../../bin/real/dynoxide/bin/dynoxide"}.Spawn(t, "serve", "--host", host, "--port", port)
	s := server(addr)
	s.await(t, "ListTables", object{}, "TableNames")
	return s
}

// await repeats a call until its response contains a text.
func (s server) await(t *testing.T, operation string, input object, want string) {
	testenv.EventuallyNoError(t, operation+" returns "+want, func() error {
		if output, err := s.call(operation, input); !strings.Contains(text(output), want) {
			return fmt.Errorf("%s returns %v, %w", s, output, err)
		}
		return nil
	})
}

// call returns the body of the response, which may describe a client error.
func (s server) call(operation string, input object) (output object, err error) {
	r, err := http.NewRequest(http.MethodPost, "http://"+string(s), strings.NewReader(text(input)))
	if err != nil {
		return nil, err
	}
	now := time.Now().UTC().Format("20060102T150405Z")
	r.Header.Set("Content-Type", "application/x-amz-json-1.0")
	r.Header.Set("X-Amz-Target", "DynamoDB_20120810."+operation)
	r.Header.Set("X-Amz-Date", now)
	r.Header.Set("Authorization", "AWS4-HMAC-SHA256 Credential=test/"+now[:8]+"/us-east-1/dynamodb/aws4_request, SignedHeaders=host, Signature=unverified")
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	err = json.NewDecoder(response.Body).Decode(&output)
	if response.StatusCode > http.StatusBadRequest {
		return nil, fmt.Errorf("%s: %v", response.Status, output)
	}
	sortSets(output)
	return output, err
}

// sortSets orders the members of every set, because DynamoDB promises no order.
func sortSets(v any) {
	switch v := v.(type) {
	case []any:
		for _, element := range v {
			sortSets(element)
		}
	case object:
		for name, member := range v {
			if name == "SS" || name == "NS" || name == "BS" {
				slices.SortFunc(member.([]any), func(a, b any) int { return strings.Compare(a.(string), b.(string)) })
			}
			sortSets(member)
		}
	}
}

func text(v any) string {
	var b bytes.Buffer
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(v); err != nil {
		panic(err)
	}
	return strings.TrimSpace(b.String())
}
