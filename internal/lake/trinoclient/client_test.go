package trinoclient

import (
	"bufio"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"
)

const rows = `{"id":"q", "nextUri":"/3", "columns":[{"name":"a"},{"name":"b"}], "data":[ ["x\",]\\", {"k":[1,2]}], [null,1.0E10] ]}`

// script returns a client of a TLS server that sends the responses in turn, and the requests that arrive.
func script(t *testing.T, token bool, responses ...string) (*Client, chan string) {
	requests := make(chan string, len(responses))
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		response := responses[len(requests)]
		requests <- r.Method + " " + r.URL.Path + " " + r.Header.Get("Authorization")
		status := http.StatusOK
		_, _ = fmt.Sscan(response, &status)
		w.WriteHeader(status)
		_, _ = io.WriteString(w, response)
	}))
	t.Cleanup(server.Close)
	cfg := Config{URL: strings.Replace(server.URL, "//", "//a@", 1), CAFile: filepath.Join(t.TempDir(), "ca"), PasswordFile: filepath.Join(t.TempDir(), "secret")}
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	if err := errors.Join(os.WriteFile(cfg.CAFile, ca, 0o600), os.WriteFile(cfg.PasswordFile, []byte("b\n"), 0o600)); err != nil {
		t.Fatal(err)
	}
	if token {
		cfg.TokenFile, cfg.PasswordFile = cfg.PasswordFile, ""
	}
	c, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c, requests
}

func TestRunFollowsPages(t *testing.T) {
	c, requests := script(t, false, `{"id":"q","nextUri":"other://host/2"}`, "503", rows, `{"id":"q","updateCount":7}`)
	var got string
	updated, err := c.Run(t.Context(), Statement{Row: func(values []string) error { got += fmt.Sprintf("%s", values); return nil }})
	if err != nil || updated != 7 || got != `["x\",]\\" {"k":[1,2]}][null 1.0E10]` {
		t.Fatalf("got %s, %d, %v", got, updated, err)
	}
	for _, want := range []string{"POST /v1/statement", "GET /2", "GET /2", "GET /3"} {
		if got := <-requests; got != want+" Basic YTpi" {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestRunCancelsWhenTheReceiverFails(t *testing.T) {
	c, requests := script(t, true, rows, "204")
	if _, err := c.Run(t.Context(), Statement{Row: func([]string) error { return io.ErrShortWrite }}); err != io.ErrShortWrite {
		t.Fatal(err)
	}
	if <-requests; len(requests) != 1 || <-requests != "DELETE /3 Bearer b" {
		t.Error("the statement was not cancelled")
	}
}

func TestRunErrors(t *testing.T) {
	for response, want := range map[string]string{
		"401": "rejects the node's credentials", "302": "responded with 302", "<html>": "not the JSON", "{}": "no query ID",
		`{"id":"q","error":{"errorName":"A","message":"b"}}`: "A: b",
	} {
		c, _ := script(t, false, response)
		if _, err := c.Run(t.Context(), Statement{}); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", response, err, want)
		}
	}
}

func TestCheckRejects(t *testing.T) {
	for _, cfg := range []Config{{URL: "host:8080"}, {URL: "https://a:b@host"}, {URL: "http://host", TokenFile: "f"}, {URL: "https://host", TokenFile: "f", PasswordFile: "f"}} {
		if cfg.Check() == nil {
			t.Errorf("%+v was accepted", cfg)
		}
	}
}

// A page that is cut off must never count as complete.
func FuzzReadPage(f *testing.F) {
	f.Add(rows)
	f.Fuzz(func(t *testing.T, page string) {
		valid := json.Valid([]byte(page))
		for end := range min(len(strings.TrimSpace(page)), 500) {
			r := &result{Statement: Statement{Row: func([]string) error { return nil }}, in: bufio.NewReader(nil)}
			if r.readPage(iotest.OneByteReader(strings.NewReader(page[:end]))) == nil && valid {
				t.Fatalf("%q was accepted", page[:end])
			}
		}
	})
}
