//go:build integration

package service_test

import (
	"crypto/x509"
	"encoding/pem"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/node"
)

// loopbackTLS returns the files of httptest's certificate, which is valid for 127.0.0.1.
func loopbackTLS(t *testing.T) *awsapi.TLS {
	server := httptest.NewTLSServer(nil)
	defer server.Close()
	key, err := x509.MarshalPKCS8PrivateKey(server.TLS.Certificates[0].PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	write := func(kind string, der []byte) string {
		name := filepath.Join(t.TempDir(), "file.pem")
		if err := os.WriteFile(name, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600); err != nil {
			t.Fatal(err)
		}
		return name
	}
	return &awsapi.TLS{CertFile: write("CERTIFICATE", server.Certificate().Raw), KeyFile: write("PRIVATE KEY", key)}
}

// TestProtocolsWithBoto3 runs over TLS, where boto3 sends uploads as aws-chunked with a trailer.
func TestProtocolsWithBoto3(t *testing.T) {
	t.Parallel()
	python := os.Getenv("RUNNEL_PYARROW")
	if python == "" {
		testenv.Missing(t, "boto3", "set RUNNEL_PYARROW to a Python that has it")
	}
	for _, mode := range []auth.Mode{auth.Form, auth.Strict} {
		t.Run(string(mode), func(t *testing.T) {
			t.Parallel()
			files := loopbackTLS(t)
			n := startNode(t, mode, func(cfg *node.Config) { cfg.HTTPTLS = files })
			key := n.openKey()
			cmd := exec.CommandContext(t.Context(), python, "testdata/protocols.py")
			cmd.Env = []string{
				"HOME=" + t.TempDir(), "AWS_EC2_METADATA_DISABLED=true", "AWS_DEFAULT_REGION=us-east-1", "AWS_MAX_ATTEMPTS=1", "AWS_CA_BUNDLE=" + files.CertFile,
				"AWS_ACCESS_KEY_ID=" + key.AccessKeyID, "AWS_SECRET_ACCESS_KEY=" + key.SecretAccessKey,
				"ENDPOINT=" + strings.Replace(n.url, "http:", "https:", 1), "STRICT=" + strconv.FormatBool(n.strict),
			}
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
			if log := n.audit.String(); strings.Contains(log, "dynamodb:PutItem") || !strings.Contains(log, "dynamodb:ListStreams") {
				t.Errorf("the audit log must have all calls but those of the data plane:\n%s", log)
			}
		})
	}
}
