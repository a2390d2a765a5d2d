package main

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
)

// nodeCertificates creates the certificates of a node at host, and returns their directory.
func nodeCertificates(t *testing.T, host string) string {
	t.Helper()
	dir := t.TempDir()
	must(t, "", "cert", "cluster", host, "--cert-dir", dir)
	return dir
}

// reachedBy runs a command until it has completed a TLS handshake, and returns the address that it called.
func reachedBy(t *testing.T, pair tls.Certificate, path, conf string, flags ...string) (string, error) {
	ctx, cancel := context.WithCancel(t.Context())
	var serving sync.WaitGroup
	defer serving.Wait()
	defer cancel()
	reached := make(chan string, 1)
	ctx = cli.WithNetwork(ctx, cli.Network{Dial: func(_ context.Context, addr string) (net.Conn, error) {
		client, server := net.Pipe()
		serving.Go(func() {
			defer cancel()
			defer server.Close()
			if tls.Server(server, &tls.Config{Certificates: []tls.Certificate{pair}, NextProtos: []string{"h2"}, SessionTicketsDisabled: true}).HandshakeContext(ctx) == nil {
				select {
				case reached <- addr:
				default:
				}
			}
		})
		return client, nil
	}})
	cmd, _, _ := newRoot(cli.Stdio{In: strings.NewReader(""), Out: io.Discard, Err: io.Discard}).Find(strings.Fields(path)[1:])
	cmd.SetContext(ctx)
	noError(t, cmd.ParseFlags(append(flags, "--config", conf)))
	args := []string{"1", "1", "1"}
	if path == "runnel backup" {
		args[0] = t.TempDir()
	}
	err := cmd.RunE(cmd, args)
	select {
	case addr := <-reached:
		return addr, nil
	default:
		return "", errors.Join(errors.New("no TLS handshake"), err)
	}
}

func TestEveryCommandFindsItsNodeAndCA(t *testing.T) {
	t.Parallel()
	dir := nodeCertificates(t, "192.0.2.1")
	certFile, keyFile, conf := filepath.Join(dir, "server-192.0.2.1.crt"), filepath.Join(dir, "server-192.0.2.1.key"), filepath.Join(dir, "runnel.conf")
	pair, err := tls.LoadX509KeyPair(certFile, keyFile)
	// The missing key makes a command connect before it looks at its arguments.
	noError(t, err, os.WriteFile(conf, []byte("grpc = 192.0.2.1:7100\ngrpc-tls-cert = "+certFile+"\ngrpc-tls-key = "+keyFile+
		"\noperator-key = "+filepath.Join(dir, "key.json")+"\ndata-dir = "+dir+"\nlook = cluster\n"), 0o600))
	required := map[string]string{"runnel put": "--random-key", "runnel stream reshard": "--shards 1"} // flags without which a command's settings are invalid
	walked := 0
	for _, cmd := range commandsBelow(newRoot(cli.Stdio{})) {
		if path := cmd.CommandPath(); cmd.Flags().Lookup("endpoint") != nil {
			walked++
			if addr, err := reachedBy(t, pair, path, conf, strings.Fields(required[path])...); addr != "192.0.2.1:7100" {
				t.Errorf("%s reached %q: %v", path, addr, err)
			}
		}
	}
	if walked < 100 {
		t.Errorf("only %d commands have --endpoint", walked)
	}
}

func TestWhichNodeIsFound(t *testing.T) {
	t.Parallel()
	dir := nodeCertificates(t, "192.0.2.2")
	certFile, keyFile := filepath.Join(dir, "server-192.0.2.2.crt"), filepath.Join(dir, "server-192.0.2.2.key")
	pair, err := tls.LoadX509KeyPair(certFile, keyFile)
	noError(t, err)
	for settings, want := range map[string]string{
		"":                                    "127.0.0.1:7070",
		"grpc = 0.0.0.0:7100":                 "127.0.0.1:7100",
		"grpc = [::1]:7100":                   "[::1]:7100",
		"grpc = :7100\nendpoint = [::1]:7200": "", // another node, whose CA is unknown
		"grpc = 192.0.2.1:7100\nadvertise-grpc = 192.0.2.2:7200":                   "192.0.2.2:7200", // the certificate lacks the first address
		"grpc = :7100\nadvertise-grpc = 192.0.2.2:7200\nendpoint = 192.0.2.2:7200": "192.0.2.2:7200",
		"grpc = :7100\nendpoint = 127.0.0.1:7070\ntls-ca = " + dir + "/ca.crt":     "127.0.0.1:7070",
		"grpc = :7100\ngrpc-tls-client-ca = " + filepath.Join(dir, "node-ca.crt"):  "127.0.0.1:7100", // not the CA of the server
	} {
		conf := filepath.Join(t.TempDir(), "runnel.conf")
		noError(t, os.WriteFile(conf, []byte(settings+"\ngrpc-tls-cert = "+certFile+"\n"), 0o600))
		if got, err := reachedBy(t, pair, "runnel key list", conf); got != want {
			t.Errorf("with %q, reached %q, want %q: %v", settings, got, want, err)
		}
	}
}

func TestEnvFindsItsNodeAndCA(t *testing.T) {
	t.Parallel()
	dir := nodeCertificates(t, "192.0.2.1")
	conf := filepath.Join(dir, "runnel.conf")
	noError(t, os.WriteFile(conf, []byte("http = 192.0.2.1:4600\nhttp-tls-cert = "+dir+"/server-192.0.2.1.crt\n"), 0o600))
	wantText(t, must(t, "", "env", "--syntax", "plain", "--config", conf), "AWS_ENDPOINT_URL=https://192.0.2.1:4600\n", "AWS_CA_BUNDLE="+dir+"/ca.crt\n")
}

func wantText(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is missing from:\n%s", part, text)
		}
	}
}
