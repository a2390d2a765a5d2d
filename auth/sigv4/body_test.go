package sigv4

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/iotest"
	"time"
)

// chunkedExample is one of the two uploads in S3's documentation of the aws-chunked encoding.
type chunkedExample struct {
	declared, headers, seed string
	chunks                  [3]string
	trailer                 string
}

var chunkedExamples = []chunkedExample{{
	signedChunks, "content-encoding;content-length;host;x-amz-content-sha256;x-amz-date;x-amz-decoded-content-length;x-amz-storage-class",
	"4f232c4386841ef735655705268965c44a0e4690baa4adea153f7db9fa80a0a9",
	[3]string{
		"ad80c730a21e5b8d04586a2213dd63b9a0e99e0e2307b0ade35a65485a288648", "0055627c9e194cb4542bae2aa5492e3c1575bbb81b612b7d234b86a503ef5497",
		"b6c6ea8a5354eaf15b3cb7646744f4275b71ea724fed81ceb9323e279d449df9",
	},
	"",
}, {
	signedChunksTrailer, "content-encoding;host;x-amz-content-sha256;x-amz-date;x-amz-decoded-content-length;x-amz-storage-class;x-amz-trailer",
	"106e2a8a18243abcf37539882f36619c00e2dfc72633413f02d3b74544bfeb8e",
	[3]string{
		"b474d8862b1487a5145d686f57f013e54db672cee1c953b3010fb58501ef5aa2", "1c1344b170168f8e65b41376b44b20fe354e373826ccbbe2c1d40a8cae51e5c7",
		"2ca2aba2005185cf7159c6277faf83795951dd77a3a99e6e65d5c9f85863f992",
	},
	"x-amz-checksum-crc32c:sOO8/Q==\r\nx-amz-trailer-signature:d81f82fc3505edab99d459891051a732e8730629a2e4a59689829ca17fe2e435\r\n",
}}

const exampleLength = 66560

func (e chunkedExample) body() string {
	return fmt.Sprintf("10000;chunk-signature=%s\r\n%s\r\n400;chunk-signature=%s\r\n%s\r\n0;chunk-signature=%s\r\n%s\r\n",
		e.chunks[0], strings.Repeat("a", 65536), e.chunks[1], strings.Repeat("a", 1024), e.chunks[2], e.trailer)
}

// open verifies the example's headers, and returns its Body with another content.
func (e chunkedExample) open(t *testing.T, content string) *Body {
	t.Helper()
	r := httptest.NewRequest(http.MethodPut, "http://s3.amazonaws.com/examplebucket/chunkObject.txt", strings.NewReader(content))
	r.ContentLength = int64(len(e.body()))
	r.Header = http.Header{
		"X-Amz-Date": {"20130524T000000Z"}, "X-Amz-Storage-Class": {"REDUCED_REDUNDANCY"}, "Content-Encoding": {"aws-chunked"},
		"X-Amz-Content-Sha256": {e.declared}, "X-Amz-Decoded-Content-Length": {fmt.Sprint(exampleLength)},
		"Authorization": {algorithm + " Credential=AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/aws4_request,SignedHeaders=" + e.headers + ",Signature=" + e.seed},
	}
	if e.trailer != "" {
		r.Header.Set("X-Amz-Trailer", "x-amz-checksum-crc32c")
	}
	s, err := Read(r)
	if err != nil {
		t.Fatal(err)
	}
	b, err := NewBody(r, "s3")
	if err != nil {
		t.Fatal(err)
	}
	terms := Terms{Secret: "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY", Service: "s3", Now: time.Date(2013, 5, 24, 0, 0, 0, 0, time.UTC)}
	if err := NewVerifier().VerifyStream(&s, r, b, terms); err != nil {
		t.Fatal(err)
	}
	return b
}

func TestSignedChunks(t *testing.T) {
	for _, e := range chunkedExamples {
		body := e.body()
		b := e.open(t, body)
		if got, err := io.ReadAll(b); err != nil || string(got) != strings.Repeat("a", exampleLength) {
			t.Fatalf("%s: %d bytes, %v", e.declared, len(got), err)
		}
		if got := b.Trailer.Get("X-Amz-Checksum-Crc32c"); (got == "sOO8/Q==") != (e.trailer != "") {
			t.Errorf("%s: the trailer is %v", e.declared, b.Trailer)
		}
		second, last := strings.Index(body, "400;"), strings.LastIndex(body, "\r\n0;")+2
		for name, forged := range map[string]string{
			"first chunk changed": strings.Replace(body, "aaaaaaaa", "aaaaaaab", 1),
			"last byte changed":   body[:last-3] + "b" + body[last-2:],
			"chunk dropped":       body[:second] + body[last:],
			"chunks swapped":      body[second:last] + body[:second] + body[last:],
			"cut after the data":  body[:last],
			"cut in the data":     body[:second-100],
			"end changed":         strings.NewReplacer("b6c6ea8a", "00000000", "sOO8", "AAAA").Replace(body),
			"trailer added":       body + "x-amz-meta-extra:1\r\n",
			"signatures removed":  fmt.Sprintf("%x\r\n%s\r\n0\r\n\r\n", exampleLength, strings.Repeat("a", exampleLength)),
		} {
			// ReadFull stops at the declared length, and never asks for the end.
			_, err := io.ReadFull(e.open(t, forged), make([]byte, exampleLength))
			if _, ok := errors.AsType[*Error](err); !ok {
				t.Errorf("%s, %s: %v", e.declared, name, err)
			}
		}
	}
}

func unverifiedBody(from io.Reader, declared, length string) (*Body, error) {
	r := &http.Request{URL: httptest.NewRequest(http.MethodPut, "/b/k", nil).URL, Body: io.NopCloser(from), ContentLength: -1, Header: http.Header{
		"X-Amz-Content-Sha256": {declared}, "X-Amz-Decoded-Content-Length": {length}, "X-Amz-Trailer": {"x-amz-checksum-crc32"},
	}}
	return NewBody(r, "s3")
}

func TestBodyErrors(t *testing.T) {
	const end = "0\r\nx-amz-checksum-crc32:NhCmhg==\r\n\r\n"
	for _, c := range []struct{ declared, length, body, code string }{
		{unsignedChunkTrailer, "5", "5\r\nhello\r\n" + end, ""},
		{unsignedChunkTrailer, "", "2\r\nhe\r\n3\r\nllo\r\n" + end, ""},
		{unsignedChunkTrailer, "4", "5\r\nhello\r\n" + end, codeLength},
		{unsignedChunkTrailer, "6", "5\r\nhello\r\n" + end, codeLength},
		{unsignedChunkTrailer, "", "5\r\nhello\r\n", codeLength},
		{unsignedChunkTrailer, "-5", "", codeMalformed},
		{unsignedChunkTrailer, "", "4\r\nhello\r\n" + end, codeMalformed},
		{unsignedChunkTrailer, "", "5\r\nhello\r\n0\r\n\r\n", codeMalformed},
		{unsignedChunkTrailer, "", "ffffffffffffffff\r\n", codeMalformed},
		{unsignedChunkTrailer, "", strings.Repeat("0", maxLine+1), codeMalformed},
		{unsignedChunkTrailer, "", end + strings.Repeat("\r\n", maxTrailerLines), codeMalformed},
		{emptyDigest, "", "hello", codeDigest},
		{"STREAMING-AWS4-ECDSA-P256-SHA256-PAYLOAD", "", "", codeMalformed},
	} {
		var got []byte
		b, err := unverifiedBody(strings.NewReader(c.body), c.declared, c.length)
		if err == nil {
			got, err = io.ReadAll(b)
		}
		if e, _ := errors.AsType[*Error](err); c.code == "" && (err != nil || string(got) != "hello") || c.code != "" && (e == nil || e.Code != c.code) {
			t.Errorf("%.40q of length %q: %q, %v; want %q", c.body, c.length, got, err, c.code)
		}
	}
}

// FuzzChunks checks that the outcome does not depend on how the input is split, and that a body that
// is accepted has the declared length.
func FuzzChunks(f *testing.F) {
	f.Add([]byte("2\r\nhe\r\n3\r\nllo\r\n0\r\nx-amz-checksum-crc32:NhCmhg==\r\n\r\n"), "5", false)
	f.Add([]byte("1;chunk-signature=0\r\na\r\n0;chunk-signature=0\r\nx-amz-checksum-crc32:x\n\r\nx-amz-trailer-signature:0\r\n\r\n"), "", true)
	f.Fuzz(func(t *testing.T, input []byte, length string, signed bool) {
		declared := map[bool]string{false: unsignedChunkTrailer, true: signedChunksTrailer}[signed]
		whole, err := unverifiedBody(bytes.NewReader(input), declared, length)
		if err != nil {
			return
		}
		split, _ := unverifiedBody(iotest.OneByteReader(bytes.NewReader(input)), declared, length)
		a, errA := io.ReadAll(whole)
		b, errB := io.ReadAll(iotest.OneByteReader(split))
		if (errA == nil) != (errB == nil) || errA == nil && (!bytes.Equal(a, b) || whole.Len() >= 0 && whole.Len() != int64(len(a))) {
			t.Errorf("%q, %v at once; %q, %v byte by byte", a, errA, b, errB)
		}
	})
}
