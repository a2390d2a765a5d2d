package main

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
)

// awsUser writes through a node's AWS port, and runs commands with the same access key.
type awsUser struct {
	t                    *testing.T
	url, region, keyFile string
	key                  aws.Credentials
}

// newAWSUser creates a key with the given policy statements, or with the default policy if there are none.
func newAWSUser(t *testing.T, n *running, statements string, flags ...string) awsUser {
	t.Helper()
	dir := t.TempDir()
	save := func(name, text string) string {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return filepath.Join(dir, name)
	}
	if statements != "" {
		flags = append(flags, "--policy", save("policy.json", `{"Version":"2012-10-17","Statement":[`+statements+`]}`))
	}
	text := must(t, "", append([]string{"key", "create", "--output", "json"}, flags...)...)
	var key struct{ ID, Secret string }
	if err := json.Unmarshal([]byte(text), &key); err != nil {
		t.Fatal(err)
	}
	return awsUser{t, n.aws, "us-east-1", save("key.json", text), aws.Credentials{AccessKeyID: key.ID, SecretAccessKey: key.Secret}}
}

func (u awsUser) in(region string) awsUser {
	u.region = region
	return u
}

func (u awsUser) dynamoDB(operation, body string) {
	u.t.Helper()
	u.send("dynamodb", http.MethodPost, "/", body, "Content-Type", "application/x-amz-json-1.0", "X-Amz-Target", "DynamoDB_20120810."+operation)
}

func (u awsUser) putS3(path, body string, headers ...string) {
	u.t.Helper()
	u.send("s3", http.MethodPut, path, body, headers...)
}

// send makes a request that must succeed, and returns the response's body.
func (u awsUser) send(service, method, path, body string, headers ...string) []byte {
	u.t.Helper()
	hash := fmt.Sprintf("%x", sha256.Sum256([]byte(body)))
	req, err := http.NewRequestWithContext(u.t.Context(), method, u.url+path, strings.NewReader(body))
	if err != nil {
		u.t.Fatal(err)
	}
	req.Close = true
	req.Header.Set("X-Amz-Content-Sha256", hash)
	for i := 0; i < len(headers); i += 2 {
		req.Header.Set(headers[i], headers[i+1])
	}
	if err := v4.NewSigner().SignHTTP(u.t.Context(), u.key, req, hash, service, u.region, time.Now()); err != nil {
		u.t.Fatal(err)
	}
	resp, err := testnet.HTTPClient(u.t).Do(req)
	if err != nil {
		u.t.Fatal(err)
	}
	text, err := io.ReadAll(resp.Body)
	resp.Body.Close()
	if err != nil || resp.StatusCode != http.StatusOK {
		u.t.Fatalf("%s %s %v: %s %s %v", method, path, headers, resp.Status, text, err)
	}
	return text
}

// expect runs a command, checks its exit code and that it prints each of texts, and returns its
// standard output. Runs of white space compare as one space.
func (u awsUser) expect(command string, code int, texts ...string) string {
	u.t.Helper()
	o := call(u.t, "", append(words(command), "--key", u.keyFile)...)
	ok, printed := o.code == code, strings.Join(strings.Fields(o.out+o.err), " ")
	for _, text := range texts {
		ok = ok && strings.Contains(printed, text)
	}
	if !ok {
		u.t.Errorf("runnel %s: code %d, want %d and %q\n%.2000s%s", command, o.code, code, texts, o.out, o.err)
	}
	return o.out
}

// expectLines checks that a command prints exactly n lines, which are all different.
func (u awsUser) expectLines(command string, n int, texts ...string) {
	u.t.Helper()
	out, distinct := u.expect(command, cli.ExitOK, texts...), map[string]bool{}
	for line := range strings.Lines(out) {
		distinct[line] = true
	}
	if total := strings.Count(out, "\n"); total != n || len(distinct) != n {
		u.t.Errorf("runnel %s: %d lines, %d distinct, want %d\n%.2000s", command, total, len(distinct), n, out)
	}
}
