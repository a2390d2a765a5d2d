package main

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
	"time"

	"github.com/runnel-io/runnel/delivery/deliverytest"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/internal/config"
)

// delivered puts a line into a delivery stream and gives what its object then has. to is the
// node's, and bucket looks into the one called lake.
func delivered(t *testing.T, to string, bucket destination.Archive) string {
	t.Helper()
	isolate(t)
	startDev(t, filepath.Join(t.TempDir(), "data"), "--quotas", "off", "--delivery-to", to)
	must(t, "", "delivery", "create", "clicks", "--to", "lake/c/", "--buffer-for", "0s")
	must(t, "one\n", "delivery", "put", "clicks")
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(50 * time.Millisecond) {
		for name, err := range bucket.List(t.Context(), "c/", "") {
			if err != nil {
				t.Fatal(err)
			}
			in, err := bucket.Open(t.Context(), name)
			if err != nil {
				t.Fatal(err)
			}
			defer in.Close()
			text, err := io.ReadAll(in)
			if err != nil {
				t.Fatal(err)
			}
			return string(text)
		}
	}
	return ""
}

func lake(t *testing.T, to string) destination.Archive {
	t.Helper()
	buckets, err := bucketsOf(t.Context(), &config.Node{DeliveryTo: to}, nil)
	if err != nil {
		t.Fatal(err)
	}
	bucket, err := buckets("lake", "")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := buckets("lake", "key"); err == nil {
		t.Error("a key is taken that objects are not encrypted with")
	}
	return bucket.(destination.Archive)
}

func TestDeliveryToGoogle(t *testing.T) {
	at := deliverytest.Google(t)
	answer, err := http.Post(at+"/storage/v1/b?project=test", "application/json", strings.NewReader(`{"name":"all"}`))
	if err != nil || answer.StatusCode != http.StatusOK || answer.Body.Close() != nil {
		t.Fatalf("make a bucket: %v, %v", err, answer)
	}
	to := "gs://all/of/us?endpoint=" + at
	if got := delivered(t, to, lake(t, to)); got != "one\n" {
		t.Errorf("the object has %q", got)
	}
	to = "gs://?endpoint=" + at
	buckets, err := bucketsOf(t.Context(), &config.Node{DeliveryTo: to}, nil)
	if err != nil {
		t.Fatal(err)
	}
	all, err := buckets("all", "")
	if err != nil {
		t.Fatal(err)
	}
	for name, err := range all.(destination.Archive).List(t.Context(), "", "") {
		if err != nil || !strings.HasPrefix(name, "of/us/lake/c/") {
			t.Errorf("there is %s, %v", name, err)
		}
	}
}

func TestDeliveryToAzure(t *testing.T) {
	at := deliverytest.Azurite(t)
	t.Setenv("AZURE_STORAGE_KEY", deliverytest.AzureKey)
	client, err := azureClient(deliverytest.AzureAccount, operatorClient(nil))
	if err != nil {
		t.Fatal(err)
	}
	c, err := client(at + "/lake")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.Create(t.Context(), nil); err != nil {
		t.Fatal(err)
	}
	to := "azblob://?account=" + deliverytest.AzureAccount + "&endpoint=" + at
	if got := delivered(t, to, lake(t, to)); got != "one\n" {
		t.Errorf("the object has %q", got)
	}
}

func TestPlacesThatAreNone(t *testing.T) {
	t.Setenv("AZURE_STORAGE_ACCOUNT", "")
	for to, want := range map[string]string{
		"ftp://host": "ftp://", "gs:///path": "gs://", "gs://?region=SECRET": `gs://: unknown parameter "region"`, "azblob://": "AZURE_STORAGE_ACCOUNT",
		"azblob://?account=a&key=SECRET": `azblob://: unknown parameter "key"`, "s3://?account=a": `s3://: unknown parameter "account"`,
		"gs://user@bucket": "gs://", "s3://key:SECRET@bucket": "s3://", "s3://key:SEC RET/SECRET@bucket": "s3://",
	} {
		_, err := bucketsOf(t.Context(), &config.Node{DeliveryTo: to}, nil)
		if err == nil || !strings.Contains(err.Error(), "--delivery-to") || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "SECRET") {
			t.Errorf("%s: %v", to, err)
		}
	}
}

// Secrets have no place there, but who writes one does not find it in the log.
func TestSecretsOfOtherPlaces(t *testing.T) {
	_, backup := placeOf(t.Context(), "s3://key:SECRET@bucket/all")
	_, parameter := placeOf(t.Context(), "s3://bucket/all?key=SECRET")
	_, other := placeOf(t.Context(), "gs://key:SECRET@bucket/all")
	_, endpoint := endpointOf(t.Context(), "lambda://key:SECRET@host", nil)
	_, database := catalogOf(t.Context(), &config.Node{DataDir: t.TempDir(), IcebergCatalog: "postgres://runnel:SECRET@db/cat"}, nil)
	for _, err := range []error{backup, parameter, other, endpoint, database} {
		if err == nil || strings.Contains(err.Error(), "SECRET") {
			t.Error(err)
		}
	}
}

func TestCatalogInPostgres(t *testing.T) {
	for _, scheme := range []string{"postgres", "postgresql"} {
		c, err := catalogOf(t.Context(), &config.Node{DataDir: t.TempDir(), IcebergCatalog: scheme + "://runnel@db/cat"}, nil)
		if err != nil || c.SQL == nil || c.SQL.At.Address != "db:5432" || c.SQL.At.Name != "cat" {
			t.Errorf("%s: %+v, %v", scheme, c, err)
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
	client := operatorClient(nil)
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
		bucket, name, ok := locationIn(cloud, c.location)
		if ok != c.ok || ok && (bucket != c.bucket || name != c.name) {
			t.Errorf("%s in %s is %q in %q, %v", c.location, c.cloud, name, bucket, ok)
		}
	}
}
