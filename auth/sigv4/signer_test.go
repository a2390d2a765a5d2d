package sigv4

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

var kinesisTime = time.Date(2026, 11, 4, 23, 59, 58, 0, time.UTC)

var kinesisTerms = Terms{Secret: exampleSecret, Service: "kinesis", Now: kinesisTime}

// order is a request for the AWS SDK's signer.
type order struct {
	url    string
	header map[string]string
	body   string
	token  string
	hash   string // "" for the body's
	query  bool   // sign in the query
}

// wire is the signed request as a server gets it.
func (o order) wire(t testing.TB) []byte {
	t.Helper()
	r, err := http.NewRequest(http.MethodPost, o.url, strings.NewReader(o.body))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Content-Type", "application/x-amz-json-1.1")
	r.Header.Set("User-Agent", "") // not sent: it would not be signed
	for name, value := range o.header {
		r.Header.Set(name, value)
	}
	hash := o.hash
	if hash == "" {
		hash = hashHex([]byte(o.body))
	}
	credentials := aws.Credentials{AccessKeyID: exampleID, SecretAccessKey: exampleSecret, SessionToken: o.token}
	signer := v4.NewSigner()
	if o.query {
		signed, headers, err := signer.PresignHTTP(context.Background(), credentials, r, hash, "kinesis", "eu-west-1", kinesisTime)
		if err != nil {
			t.Fatal(err)
		}
		if r.URL, err = url.Parse(signed); err != nil {
			t.Fatal(err)
		}
		r.Header = headers
		r.Header.Set("User-Agent", "")
	} else if err := signer.SignHTTP(context.Background(), credentials, r, hash, "kinesis", "eu-west-1", kinesisTime); err != nil {
		t.Fatal(err)
	}
	var b bytes.Buffer
	if err := r.Write(&b); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

const record = `{"StreamName":"orders","Data":"aGVsbG8=","PartitionKey":"a"}`

var orders = map[string]order{
	"plain":          {url: "http://127.0.0.1:4567/", body: record, header: map[string]string{"X-Amz-Target": "Kinesis_20131202.PutRecord"}},
	"default port":   {url: "http://kinesis.example:80", body: record},
	"path and query": {url: "https://[::1]:4567/base%20path/a%2Fb/?b=2&a=%20x%2By&a=1&a-b=&tilde=~*", body: record},
	"session":        {url: "http://localhost:4567/", body: record, token: "token+/=="},
	"odd headers":    {url: "http://localhost:4567/", body: record, header: map[string]string{"X-Amz-Meta-Odd": "  a   b  c ", "Accept": "*/*"}},
	"hash said":      {url: "http://localhost:4567/", body: record, header: map[string]string{"X-Amz-Content-Sha256": hashHex([]byte(record))}},
	"unsigned body": {
		url: "http://localhost:4567/", body: record, header: map[string]string{"X-Amz-Content-Sha256": unsigned}, hash: unsigned,
	},
	"in the query":         {url: "http://localhost:4567/?a=b", body: record, query: true},
	"session in the query": {url: "http://localhost:4567/?X-Amz-Expires=900", body: record, query: true, token: "token+/=="},
}

// TestSignedBySDK has requests of the AWS SDK's signer accepted.
func TestSignedBySDK(t *testing.T) {
	v := NewVerifier()
	for name, o := range orders {
		t.Run(name, func(t *testing.T) {
			wire := o.wire(t)
			r, body := parse(t, string(wire))
			s, err := Read(r)
			if err != nil {
				t.Fatal(err)
			}
			if s.AccessKeyID != exampleID || s.Region != "eu-west-1" || s.Token != o.token {
				t.Errorf("read %+v", s)
			}
			if err := v.Verify(&s, r, PayloadOf(body), kinesisTerms); err != nil {
				t.Errorf("%v\n%s", err, wire)
			}
		})
	}
}

// meaning is all of a request that a signature covers, so that a changed byte which
// changes nothing, as in the case of a header's name, is known.
func meaning(r *http.Request, body []byte) string {
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return "unreadable"
	}
	var b strings.Builder
	b.WriteString(r.Method + "\n" + r.URL.EscapedPath() + "\n" + query.Encode() + "\n" + r.Host + "\n")
	for _, name := range slices.Sorted(maps.Keys(r.Header)) {
		if name != "Content-Length" {
			b.WriteString(name + ":" + strings.Join(r.Header[name], ",") + "\n")
		}
	}
	b.Write(body)
	return b.String()
}

// receive parses what may be no request at all.
func receive(wire []byte) (*http.Request, []byte, bool) {
	r, err := http.ReadRequest(bufio.NewReader(bytes.NewReader(wire)))
	if err != nil {
		return nil, nil, false
	}
	body, err := io.ReadAll(r.Body)
	return r, body, err == nil
}

// TestMutations changes single bytes of signed requests. A request that means something
// else is never accepted.
func TestMutations(t *testing.T) {
	mutations := testenv.Size(10_000, 100_000)
	rng := rand.New(rand.NewPCG(1, 2))
	v := NewVerifier()
	type signed struct {
		wire []byte
		says string
	}
	var requests []signed
	for _, name := range slices.Sorted(maps.Keys(orders)) {
		if name == "unsigned body" || name == "odd headers" { // whose spaces are not all signed
			continue
		}
		wire := orders[name].wire(t)
		r, body := parse(t, string(wire))
		requests = append(requests, signed{wire, meaning(r, body)})
	}
	for done, read := 0, 0; done < mutations; {
		of := requests[rng.IntN(len(requests))]
		wire := slices.Clone(of.wire)
		at := rng.IntN(len(wire))
		wire[at] ^= byte(1 + rng.IntN(255))
		r, body, ok := receive(wire)
		if ok {
			if meaning(r, body) == of.says {
				continue
			}
			if read++; verify(v, r, body, kinesisTerms) == nil {
				t.Fatalf("accepted with byte %d changed:\n%s", at, wire)
			}
		}
		if done++; done == mutations && read < mutations/2 {
			t.Errorf("only %d of %d could be read as requests", read, mutations)
		}
	}
}

func codeOf(err error) string {
	var e *Error
	if errors.As(err, &e) {
		return e.Code
	}
	return ""
}

func FuzzVerify(f *testing.F) {
	says := map[string]bool{}
	for _, name := range slices.Sorted(maps.Keys(orders)) {
		wire := orders[name].wire(f)
		r, body := parse(f, string(wire))
		says[meaning(r, body)] = true
		if name != "unsigned body" && name != "odd headers" {
			f.Add(wire)
		}
	}
	v := NewVerifier()
	f.Fuzz(func(t *testing.T, wire []byte) {
		r, body, ok := receive(wire)
		if !ok {
			return
		}
		err := verify(v, r, body, kinesisTerms)
		if err == nil && !says[meaning(r, body)] {
			t.Errorf("accepted:\n%s", wire)
		}
		if err != nil && codeOf(err) == "" {
			t.Errorf("%v is not of the catalogue", err)
		}
	})
}

// BenchmarkHash is what hashing alone costs.
func BenchmarkHash(b *testing.B) {
	body := make([]byte, 512<<10)
	b.SetBytes(int64(len(body)))
	for b.Loop() {
		sha256.Sum256(body)
	}
}

func BenchmarkVerify(b *testing.B) {
	for _, c := range []struct {
		name string
		size int
	}{{"1KiB", 1 << 10}, {"512KiB", 512 << 10}} {
		b.Run(c.name, func(b *testing.B) {
			wire := order{url: "http://127.0.0.1:4567/", body: strings.Repeat("x", c.size), header: map[string]string{"X-Amz-Target": "Kinesis_20131202.PutRecord"}}.wire(b)
			r, body := parse(b, string(wire))
			v := NewVerifier()
			b.SetBytes(int64(c.size))
			b.ReportAllocs()
			for b.Loop() {
				if err := verify(v, r, body, kinesisTerms); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
