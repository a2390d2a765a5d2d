package deliverytest

import (
	"bytes"
	"net"
	"os/exec"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/freeport"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// Program runs a server of somebody else until the test ends, and gives its address. The test is
// skipped if this machine does not have it. flags are for a port of 127.0.0.1.
func Program(t *testing.T, name, install string, flags func(port string) []string) (address string) {
	t.Helper()
	program, err := exec.LookPath(name)
	if err != nil {
		testenv.Missing(t, name, install)
	}
	if address, err = freeport.Addr(); err != nil {
		t.Fatal(err)
	}
	_, port, _ := net.SplitHostPort(address)
	server := exec.Command(program, flags(port)...)
	var log bytes.Buffer
	server.Dir, server.Stdout, server.Stderr = t.TempDir(), &log, &log
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{})
	go func() {
		_ = server.Wait() // it is killed
		close(ended)
	}()
	t.Cleanup(func() {
		_ = server.Process.Kill()
		<-ended
	})
	for deadline := time.Now().Add(5 * time.Minute); ; time.Sleep(20 * time.Millisecond) {
		if c, err := net.Dial("tcp", address); err == nil {
			_ = c.Close()
			return address
		}
		select {
		case <-ended:
			t.Fatalf("%s does not start: %s", name, log.String())
		default:
			if time.Now().After(deadline) {
				t.Fatalf("%s does not answer", name)
			}
		}
	}
}

// Azurite runs Microsoft's server of Azure Blob Storage, and gives the URL of its account, which
// is called AzureAccount.
func Azurite(t *testing.T) string {
	t.Helper()
	return "http://" + Program(t, "azurite-blob", "npm install -g azurite", func(port string) []string {
		return []string{"--blobPort", port, "--inMemoryPersistence", "--silent", "--disableTelemetry"}
	}) + "/" + AzureAccount
}

// The account that every Azurite has, as its manual tells.
const (
	AzureAccount = "devstoreaccount1"
	AzureKey     = "Eby8vdM02xNOcqFlqUwJPLlmEtlCDXJ1OUzFT50uSRZ6IFsuFq2UVErCz4I6tq/K1SZFPTOtr/KBHBeksoGMGw=="
)

// Google runs a server that speaks the API of Google Cloud Storage, and gives its URL.
func Google(t *testing.T) string {
	t.Helper()
	return "http://" + Program(t, "fake-gcs-server", "go install github.com/fsouza/fake-gcs-server@v1.56.1", func(port string) []string {
		at := "127.0.0.1:" + port
		return []string{"-scheme", "http", "-host", "127.0.0.1", "-port", port, "-backend", "memory", "-external-url", "http://" + at, "-public-host", at, "-log-level", "error"}
	})
}

func freePort(t *testing.T) string {
	t.Helper()
	addr, err := freeport.Addr()
	if err != nil {
		t.Fatal(err)
	}
	_, port, _ := net.SplitHostPort(addr)
	return port
}
