//go:build real

package dynamodb

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/testenv"
)

type object = map[string]any

// server is the loopback address of a DynamoDB API.
type server string

func startRunnel(t *testing.T) server {
	program, err := testenv.Binary(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	port := freePort(t)
	return start(t, port, program, "dev", "--data-dir", t.TempDir(),
		"--http", "127.0.0.1:"+port, "--grpc", "127.0.0.1:0", "--admin", "127.0.0.1:0")
}

func startDynoxide(t *testing.T) server {
	port := freePort(t)
	return start(t, port, "../../../bin/real/dynoxide/bin/dynoxide", "serve", "--host", "127.0.0.1", "--port", port)
}

func freePort(t *testing.T) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	return fmt.Sprint(listener.Addr().(*net.TCPAddr).Port)
}

// start runs a server until the test ends.
func start(t *testing.T, port, program string, args ...string) server {
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Env = []string{"HOME=" + t.TempDir()}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // the context has killed it
	s := server("127.0.0.1:" + port)
	s.await(t, "ListTables", object{}, "TableNames")
	return s
}

// await repeats a call until its response contains a text.
func (s server) await(t *testing.T, operation string, input object, want string) {
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(50 * time.Millisecond) {
		output, err := s.call(operation, input)
		if strings.Contains(text(output), want) {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("%s at %s: %v, %v", operation, s, output, err)
		}
	}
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
