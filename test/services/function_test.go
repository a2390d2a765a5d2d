//go:build faults

package services

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"github.com/runnel-io/runnel/test/internal/workload"
)

// The trigger's function is this test binary, so the test needs neither an interpreter nor a compiler.
// Started with this variable, it passes each event to the test at that URL.
const reportVariable = "REPORT_URL"

func TestMain(m *testing.M) {
	if url := os.Getenv(reportVariable); url != "" {
		for {
			if err := relayEvent("http://"+os.Getenv("AWS_LAMBDA_RUNTIME_API")+"/2018-06-01/runtime/invocation/", url); err != nil {
				fmt.Fprintln(os.Stderr, err)
				os.Exit(1)
			}
		}
	}
	m.Run()
}

// relayEvent handles one invocation of the Lambda Runtime API. It fails it if the test says so.
func relayEvent(runtimeAPI, url string) error {
	event, err := http.Get(runtimeAPI + "next")
	if err != nil {
		return err
	}
	defer event.Body.Close()
	outcome, err := post(url, event.Body)
	if err == nil {
		_, err = post(runtimeAPI+event.Header.Get("Lambda-Runtime-Aws-Request-Id")+"/"+outcome, bytes.NewBufferString("{}"))
	}
	return err
}

func post(url string, body io.Reader) (string, error) {
	resp, err := http.Post(url, "application/json", body)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	return string(text), err
}

// installFunction returns a directory for --functions, in which the function of that name calls f.
func installFunction(t *testing.T, name string, f *workload.Function) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var event struct {
			Records []struct{ Kinesis struct{ Data []byte } }
		}
		err := json.NewDecoder(r.Body).Decode(&event) // It fails if the function is killed meanwhile.
		var batch []string
		for _, record := range event.Records {
			batch = append(batch, string(record.Kinesis.Data))
		}
		if err == nil && f.Accept(batch) {
			fmt.Fprint(w, "response")
		} else {
			fmt.Fprint(w, "error")
		}
	}))
	t.Cleanup(server.Close)
	dir := t.TempDir()
	self, err := os.Executable()
	script := fmt.Appendf(nil, "#!/bin/sh\n%s=%s exec '%s'\n", reportVariable, server.URL, self)
	if err := errors.Join(err, os.WriteFile(filepath.Join(dir, name), script, 0o755)); err != nil {
		t.Fatal(err)
	}
	return dir
}
