package objectstore

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestPlacesThatAreNone(t *testing.T) {
	t.Setenv("AZURE_STORAGE_ACCOUNT", "")
	for to, want := range map[string]string{
		"ftp://host": "ftp://", "gs:///path": "gs://", "gs://?region=SECRET": `gs://: unknown parameter "region"`, "azblob://": "AZURE_STORAGE_ACCOUNT",
		"azblob://?account=a&key=SECRET": `azblob://: unknown parameter "key"`, "s3://?account=a": `s3://: unknown parameter "account"`,
		"gs://user@bucket": "gs://", "s3://key:SECRET@bucket": "s3://", "s3://key:SEC RET/SECRET@bucket": "s3://",
	} {
		_, err := Open(t.Context(), Config{Location: to, Setting: "--delivery-to"})
		if err == nil || !strings.Contains(err.Error(), "--delivery-to") || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "SECRET") {
			t.Errorf("%s: %v", to, err)
		}
	}
}

// Requests to Google have a token for a key that the environment names.
func TestCredentialsOfGoogle(t *testing.T) {
	var said string
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/token" {
			w.Header().Set("Content-Type", "application/json")
			_, _ = io.WriteString(w, `{"access_token":"secret","token_type":"Bearer","expires_in":3600}`)
			return
		}
		said = r.Header.Get("Authorization")
	}))
	defer server.Close()
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	account, err := json.Marshal(map[string]string{
		"type": "service_account", "client_email": "node@example.com", "token_uri": server.URL + "/token",
		"private_key": string(pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)})),
	})
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "account.json")
	if err := os.WriteFile(file, account, 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("GOOGLE_APPLICATION_CREDENTIALS", file)
	client := HTTPClient(nil)
	if err := signInToGoogle(t.Context(), client); err != nil {
		t.Fatal(err)
	}
	answer, err := client.Get(server.URL)
	if err != nil || answer.Body.Close() != nil || said != "Bearer secret" {
		t.Errorf("the request has %q: %v", said, err)
	}
	if client.Timeout != 0 {
		t.Errorf("an object must have come within %s", client.Timeout)
	}
}

func TestLocationOfTables(t *testing.T) {
	t.Setenv("AZURE_STORAGE_ACCOUNT", "usual")
	for _, c := range []struct {
		cloud, location, bucket, name string
		ok                            bool
	}{
		{"s3://", "s3a://lake/t/a", "lake", "t/a", true},
		{"gs://", "gs://lake/t/a", "lake", "t/a", true},
		{"azblob://?account=account", "abfss://lake@account.dfs.core.windows.net/t/a", "lake", "t/a", true},
		{"azblob://", "abfss://lake@usual.dfs.core.windows.net/t/a", "lake", "t/a", true},
		{"azblob://?account=account", "abfss://lake@other.dfs.core.windows.net/t/a", "", "", false},
		{"azblob://?account=account", "abfss://lake/t/a", "", "", false},
		{"gs://", "s3://lake/t/a", "", "", false},
		{"s3://", "/lake/t/a", "", "", false},
	} {
		cloud, err := url.Parse(c.cloud)
		if err != nil {
			t.Fatal(err)
		}
		bucket, name, ok := splitObjectURL(cloud, c.location)
		if ok != c.ok || ok && (bucket != c.bucket || name != c.name) {
			t.Errorf("%s in %s is %q in %q, %v", c.location, c.cloud, name, bucket, ok)
		}
	}
}
