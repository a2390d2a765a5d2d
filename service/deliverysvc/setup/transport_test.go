package setup

import (
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/runnel-io/runnel/delivery/deliverytest"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/reach"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/objectstore"
)

// storesAt returns a --delivery-to for each kind of object store, all at one server.
func storesAt(t *testing.T, server *httptest.Server) []string {
	t.Setenv("AWS_ACCESS_KEY_ID", "dummy")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "dummy")
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("AWS_MAX_ATTEMPTS", "1")
	t.Setenv("AZURE_STORAGE_KEY", "a2V5")
	stores := []string{"s3://?region=us-east-1&endpoint=" + server.URL, "azblob://?account=test&endpoint=" + server.URL}
	if server.TLS == nil { // Google's credentials are looked up for https
		stores = append(stores, "gs://?endpoint="+server.URL)
	}
	return stores
}

func putObject(t *testing.T, cfg *config.Node) error {
	t.Helper()
	c, err := Open(t.Context(), cfg, discard)
	if err != nil {
		t.Fatal(err)
	}
	store, err := c.Buckets("lake", "")
	if err != nil {
		t.Fatal(err)
	}
	o, _ := deliverytest.Content("object", 10)
	return store.Put(t.Context(), o)
}

func TestPermanentRedirectOfAStoreIsARejection(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet {
			w.Header().Set("X-Amz-Bucket-Region", "eu-west-1")
			http.Redirect(w, r, "/moved", http.StatusMovedPermanently)
		}
	}))
	defer server.Close()
	for _, to := range storesAt(t, server) {
		err := putObject(t, &config.Node{DeliveryTo: to})
		if rejection := new(destination.Error); !errors.As(err, &rejection) || !rejection.Refused {
			t.Errorf("%s: want a rejection, got %v", to, err)
		}
		if strings.HasPrefix(to, "s3") && !strings.Contains(fmt.Sprint(err), "eu-west-1") {
			t.Errorf("the error does not name the bucket's region: %v", err)
		}
	}
}

func TestPrivateCA(t *testing.T) {
	var requests atomic.Int32
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		_, _ = io.Copy(io.Discard, r.Body)
		w.WriteHeader(http.StatusCreated)
	}))
	defer server.Close()
	ca := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, to := range storesAt(t, server) {
		before := requests.Load()
		if err := putObject(t, &config.Node{DeliveryTo: to, DeliveryCA: ca}); err != nil || requests.Load() == before {
			t.Errorf("%s: %v", to, err)
		}
	}
	roots, err := loadRoots(ca)
	if err != nil {
		t.Fatal(err)
	}
	for client, trusted := range map[*http.Client]bool{
		reach.Policy{Local: true, Roots: roots}.HTTP(): true, objectstore.HTTPClient(roots): true,
		reach.Policy{Local: true}.HTTP(): false, objectstore.HTTPClient(nil): false,
	} {
		response, err := client.Get(server.URL)
		if err == nil {
			err = response.Body.Close()
		}
		if (err == nil) != trusted {
			t.Errorf("trusted is %t, but the request returns %v", trusted, err)
		}
		client.CloseIdleConnections()
	}
	if _, err := loadRoots("setup.go"); err == nil {
		t.Error("a file without certificates is accepted")
	}
}
