package sigv4

import (
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"
)

// signedWith returns a request that signs exactly these lines, which are in order, as its client sent it.
// The SDK's signer would leave out some hop-by-hop headers.
func signedWith(t *testing.T, lines ...string) *http.Request {
	t.Helper()
	const stamp, scopeText = "20261104T235958Z", "20261104/eu-west-1/kinesis/aws4_request"
	lines = append(lines, "x-amz-date:"+stamp)
	r, err := http.NewRequest(http.MethodPost, "http://node/", strings.NewReader(record))
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, line := range lines {
		name, value, _ := strings.Cut(line, ":")
		names = append(names, name)
		if name == "transfer-encoding" {
			r.TransferEncoding = []string{value}
		} else {
			r.Header.Set(name, value)
		}
	}
	signed := strings.Join(names, ";")
	canonical := "POST\n/\n\n" + strings.Join(lines, "\n") + "\n\n" + signed + "\n" + hashHex([]byte(record))
	key := derive(scope{exampleSecret, "20261104", "eu-west-1", "kinesis"})
	signature := mac(key[:], []byte(algorithm+"\n"+stamp+"\n"+scopeText+"\n"+hashHex([]byte(canonical))))
	r.Header.Set("Authorization", fmt.Sprintf("%s Credential=%s/%s, SignedHeaders=%s, Signature=%x", algorithm, exampleID, scopeText, signed, signature))
	return r
}

func TestSignedHopByHopHeaders(t *testing.T) {
	const host = "host:node"
	hops := map[string]func(*http.Request){
		"HTTP/1.1": func(*http.Request) {},
		"HTTP/2": func(r *http.Request) {
			for _, name := range []string{"Connection", "Expect", "Keep-Alive", "Proxy-Connection", "Te"} {
				r.Header.Del(name)
			}
			r.TransferEncoding = nil
		},
		"a proxy that closes its connections": func(r *http.Request) { r.Header.Set("Connection", "close") },
		"a proxy that buffers":                func(r *http.Request) { r.Header.Del("Expect"); r.TransferEncoding = nil },
	}
	for _, lines := range [][]string{
		{"connection:keep-alive", host, "transfer-encoding:chunked"},
		{"connection:Keep-Alive", "expect:100-continue", host},
		{"connection:close", "expect:100-Continue", host, "proxy-connection:keep-alive", "te:trailers", "transfer-encoding:chunked"},
	} {
		for name, hop := range hops {
			r := signedWith(t, lines...)
			hop(r)
			if err := verify(NewVerifier(), r, []byte(record), kinesisTerms); err != nil {
				t.Errorf("%q over %s: %v", lines, name, err)
			}
			if s, _ := Read(r); len(s.guesses(r)) > 8 {
				t.Errorf("%q over %s: %d attempts", lines, name, len(s.guesses(r)))
			}
			if verify(NewVerifier(), r, []byte(record+" "), kinesisTerms) == nil {
				t.Errorf("%q over %s: another body is accepted", lines, name)
			}
			if r.Host = "other"; verify(NewVerifier(), r, []byte(record), kinesisTerms) == nil {
				t.Errorf("%q over %s: another host is accepted", lines, name)
			}
		}
	}

	// A proxy also removes the headers that Connection names. No other header is guessed.
	for _, lines := range [][]string{
		{"content-type:application/json", host}, {host, "keep-alive:timeout=5"}, {host, "x-amz-acl:"}, {host, "x-amz-acl:private"},
	} {
		r := signedWith(t, append([]string{"connection:keep-alive"}, lines...)...)
		if err := verify(NewVerifier(), r, []byte(record), kinesisTerms); err != nil {
			t.Fatal(err)
		}
		name, _, _ := strings.Cut(strings.ReplaceAll(strings.Join(lines, ""), host, ""), ":")
		r.Header.Del(name)
		r.Header.Set("Connection", name)
		if err := verify(NewVerifier(), r, []byte(record), kinesisTerms); err == nil || !strings.Contains(err.Error(), "'"+name+"' did not arrive") {
			t.Errorf("without %s: %v", name, err)
		}
	}
}

// A body whose signed length was removed must be read before the signature is verified.
func TestBodyWithoutItsSignedLength(t *testing.T) {
	r := signedWith(t, "content-length:"+strconv.Itoa(len(record)), "host:node", "x-amz-content-sha256:"+hashHex([]byte(record)))
	if b, err := NewBody(r, "kinesis"); err != nil || !b.Declared() {
		t.Fatalf("a body with its length cannot be streamed: %v", err)
	}
	r.Header.Del("Content-Length")
	r.ContentLength = -1
	b, err := NewBody(r, "kinesis")
	if err != nil || b.Declared() {
		t.Fatalf("a body without its length would be streamed: %v", err)
	}
	body, err := io.ReadAll(b)
	if err == nil {
		err = verify(NewVerifier(), r, body, kinesisTerms)
	}
	if err != nil {
		t.Error(err)
	}
}
