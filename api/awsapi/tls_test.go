package awsapi

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"io"
	"log/slog"
	"math/big"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// certify writes a certificate for 127.0.0.1, with a serial number to know it by.
func certify(t *testing.T, to TLS, serial int64) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	c := &x509.Certificate{
		SerialNumber: big.NewInt(serial), Subject: pkix.Name{CommonName: strings.Repeat("x", int(serial))},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
	}
	cert, err := x509.CreateCertificate(rand.Reader, c, c, &key.PublicKey, key)
	if err != nil {
		t.Fatal(err)
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	for file, block := range map[string]*pem.Block{to.CertFile: {Type: "CERTIFICATE", Bytes: cert}, to.KeyFile: {Type: "PRIVATE KEY", Bytes: private}} {
		if err := os.WriteFile(file, pem.EncodeToMemory(block), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// encrypted serves h through TLS.
func encrypted(t *testing.T, h http.Handler) (addr string, files TLS) {
	t.Helper()
	dir := t.TempDir()
	files = TLS{CertFile: filepath.Join(dir, "cert.pem"), KeyFile: filepath.Join(dir, "key.pem")}
	certify(t, files, 1)
	return listen(t, h, func(l net.Listener) net.Listener {
		l, err := files.Listen(l, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		return l
	}), files
}

// TestTLS speaks both protocols through TLS and has the server take a new certificate
// while it runs.
func TestTLS(t *testing.T) {
	h := handler(reply)
	addr, files := encrypted(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.TLS == nil || r.TLS.Version < tls.VersionTLS12 {
			t.Errorf("the request says of TLS: %+v", r.TLS)
		}
		h.ServeHTTP(w, r)
	}))
	for serial := int64(1); serial < 3; serial++ {
		if serial > 1 {
			certify(t, files, serial)
		}
		for want, set := range map[string]func(*http.Protocols){
			"HTTP/1.1": func(p *http.Protocols) { p.SetHTTP1(true) },
			"HTTP/2.0": func(p *http.Protocols) { p.SetHTTP2(true) },
		} {
			transport := speaking(t, set)
			transport.TLSClientConfig = &tls.Config{InsecureSkipVerify: true}
			req := request("POST", "Echo", fine, nil)
			req.RequestURI = ""
			req.URL.Scheme, req.URL.Host = "https", addr
			res, err := transport.RoundTrip(req)
			if err != nil {
				t.Fatalf("%s: %v", want, err)
			}
			body, err := io.ReadAll(res.Body)
			if err != nil || res.Proto != want || string(body) != fine || res.TLS.PeerCertificates[0].SerialNumber.Int64() != serial {
				t.Errorf("%s: %s %q %v, certificate %v", want, res.Proto, body, err, res.TLS.PeerCertificates[0].SerialNumber)
			}
			_ = res.Body.Close()
		}
	}
}

// ping begins HTTP/2 with prior knowledge and returns the answer to a ping.
func ping(t *testing.T, c net.Conn) []byte {
	t.Helper()
	defer c.Close()
	const (
		settings = "\x00\x00\x06\x04\x00\x00\x00\x00\x00" + "\x00\x04\x00\x08\x00\x00" // streams begin with a window of 512 KiB
		ping     = "\x00\x00\x08\x06\x00\x00\x00\x00\x00" + "12345678"
	)
	if _, err := io.WriteString(c, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"+settings+ping); err != nil {
		t.Fatal(err)
	}
	for {
		head := make([]byte, 9)
		if _, err := io.ReadFull(c, head); err != nil {
			t.Fatal(err)
		}
		payload := make([]byte, int(head[0])<<16|int(head[1])<<8|int(head[2]))
		if _, err := io.ReadFull(c, payload); err != nil {
			t.Fatal(err)
		}
		if head[3] == 6 {
			return append(head[4:5], payload...)
		}
	}
}

// TestPriorKnowledge has clients begin HTTP/2 without having agreed on it, in clear text
// and, as older Java clients do, through TLS, and has their pings answered.
func TestPriorKnowledge(t *testing.T) {
	plain, err := net.Dial("tcp", listen(t, handler(reply)))
	if err != nil {
		t.Fatal(err)
	}
	addr, _ := encrypted(t, handler(reply))
	through, err := tls.Dial("tcp", addr, &tls.Config{InsecureSkipVerify: true})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []net.Conn{plain, through} {
		if got := ping(t, c); !bytes.Equal(got, []byte("\x0112345678")) {
			t.Errorf("%T: %q", c, got)
		}
	}
}

func TestClearTextToTLS(t *testing.T) {
	addr, _ := encrypted(t, handler(reply))
	c, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	fmt.Fprintf(c, "POST / HTTP/1.1\r\n\r\n")
	if answer, _ := io.ReadAll(c); !bytes.Contains(answer, []byte("use https")) {
		t.Errorf("%q", answer)
	}
}

// countedConn counts the writes to a connection.
type countedConn struct {
	net.Conn
	writes int
}

func (c *countedConn) Write(p []byte) (int, error) {
	c.writes++
	return c.Conn.Write(p)
}

func TestRecordsOfALargeWriteAreJoined(t *testing.T) {
	_, files := encrypted(t, handler(reply))
	certificate, err := files.Load()
	if err != nil {
		t.Fatal(err)
	}
	near, far := net.Pipe()
	defer near.Close()
	network := &countedConn{Conn: near}
	joiner := &recordJoiner{Conn: network}
	server := tls.Server(joiner, &tls.Config{Certificates: []tls.Certificate{*certificate}})
	client := tls.Client(far, &tls.Config{InsecureSkipVerify: true})
	// The first write includes the handshake.
	for _, size := range []int{1 << 20, 1, recordBytes, leastJoined, leastJoined + 1, 256 << 10, 256<<10 + 1, 3<<20 + 7} {
		sent, received := make([]byte, size), make([]byte, size)
		_, _ = rand.Read(sent)
		read := make(chan error)
		go func() {
			_, err := io.ReadFull(client, received)
			read <- err
		}()
		network.writes = 0
		handshaken := server.ConnectionState().HandshakeComplete
		if n, err := joiner.writeThrough(server, sent); n != size || err != nil || <-read != nil || !bytes.Equal(sent, received) {
			t.Fatalf("%d bytes: wrote %d, %v", size, n, err)
		}
		if most := 1 + size/(256<<10); handshaken && network.writes > most {
			t.Errorf("%d bytes took %d writes, want at most %d", size, network.writes, most)
		}
	}
	_ = far.Close()
	if _, err := joiner.writeThrough(server, make([]byte, leastJoined)); err == nil {
		t.Error("a write to a closed connection succeeds")
	}
}
