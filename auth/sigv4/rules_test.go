package sigv4

import (
	"net/http"
	"strings"
	"testing"
	"time"
)

// TestRefusals changes one thing of a signed request at a time.
func TestRefusals(t *testing.T) {
	plain := string(orders["plain"].wire(t))
	inQuery := string(orders["session in the query"].wire(t))
	unsignedBody := string(orders["unsigned body"].wire(t))
	at := func(d time.Duration) Terms {
		terms := kinesisTerms
		terms.Now = terms.Now.Add(d)
		return terms
	}
	for _, c := range []struct {
		name      string
		wire      string
		old, with string
		terms     Terms
		code      string
		text      string
	}{
		{"five minutes late", plain, "", "", at(Window), "", ""},
		{"later", plain, "", "", at(Window + time.Second), CodeInvalid, "Signature expired: 20261104T235958Z is now earlier than 20261104T235959Z (20261105T000459Z - 5 min.)"},
		{"five minutes early", plain, "", "", at(-Window), "", ""},
		{"earlier", plain, "", "", at(-Window - time.Second), CodeInvalid, "Signature not yet current: "},
		{"within its own life", inQuery, "", "", at(15 * time.Minute), "", ""},
		{"beyond its own life", inQuery, "", "", at(15*time.Minute + time.Second), CodeInvalid, "Signature expired: "},
		{"endless life", inQuery, "X-Amz-Expires=900", "X-Amz-Expires=604801", kinesisTerms, CodeIncomplete, "X-Amz-Expires"},
		{"life of no number", inQuery, "X-Amz-Expires=900", "X-Amz-Expires=-1", kinesisTerms, CodeIncomplete, "X-Amz-Expires"},
		{"other service", plain, "", "", Terms{exampleSecret, "firehose", kinesisTime}, CodeInvalid, "Credential should be scoped to correct service: 'firehose'."},
		{"other secret", plain, "", "", Terms{"x", "kinesis", kinesisTime}, CodeInvalid, messageWrong},
		{"other algorithm", plain, "AWS4-HMAC-SHA256", "AWS4-HMAC-SHA1", kinesisTerms, CodeIncomplete, "Unsupported AWS 'algorithm'"},
		{"short scope", plain, "/aws4_request", "", kinesisTerms, CodeIncomplete, "Credential must have exactly 5 slash-delimited elements"},
		{"other end of scope", plain, "/aws4_request", "/aws5_request", kinesisTerms, CodeInvalid, "Credential should be scoped with a valid terminator"},
		{"no region", plain, "/eu-west-1/", "//", kinesisTerms, CodeInvalid, "Credential should be scoped to a valid region."},
		{"long region", plain, "/eu-west-1/", "/" + strings.Repeat("a", 65) + "/", kinesisTerms, CodeInvalid, "Credential should be scoped to a valid region."},
		{"other day", plain, "/20261104/", "/20261103/", kinesisTerms, CodeInvalid, "Date in Credential scope does not match"},
		{"no date", plain, "20261104T235958Z", "yesterday", kinesisTerms, CodeIncomplete, "Date must be in ISO-8601 'basic format'."},
		{"fraction of a second", plain, "20261104T235958Z", "20261104T235958.5Z", kinesisTerms, CodeIncomplete, "Date must be"},
		{"host not signed", plain, ";host;", ";", kinesisTerms, CodeInvalid, "'Host' or ':authority' must be"},
		{"target not signed", plain, ";x-amz-target", "", kinesisTerms, CodeInvalid, "'X-Amz-Target' must be"},
		{"signed type passed off as unsigned", plain, "content-type;", "", kinesisTerms, CodeInvalid, messageWrong},
		{"signed type changed", plain, "json-1.1", "cbor-1.1", kinesisTerms, CodeInvalid, messageWrong},
		{"header added", plain, "\r\n\r\n", "\r\nX-Amz-Extra: 1\r\n\r\n", kinesisTerms, CodeInvalid, "'X-Amz-Extra' must be"},
		{"names twice", plain, ";host;", ";host;host;", kinesisTerms, CodeInvalid, "SignedHeaders must be"},
		{"names in capitals", plain, ";host;", ";Host;", kinesisTerms, CodeInvalid, "SignedHeaders must be"},
		{"name with a line", inQuery, "SignedHeaders=content-length", "SignedHeaders=a%0Ac%3Ad", kinesisTerms, CodeInvalid, "SignedHeaders must be"},
		{"header not sent", plain, ";host;", ";host;i-am-missing;", kinesisTerms, CodeInvalid, messageWrong},
		{"malformed query", plain, "POST / ", "POST /?a=%zz ", kinesisTerms, CodeInvalid, "The query string cannot be read."},
		{"unsigned body changed", unsignedBody, "orders", "ORDERS", kinesisTerms, "", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			if !strings.Contains(c.wire, c.old) {
				t.Fatalf("no %q in\n%s", c.old, c.wire)
			}
			r, body := parse(t, strings.Replace(c.wire, c.old, c.with, 1))
			err := verify(NewVerifier(), r, body, c.terms)
			if codeOf(err) != c.code || c.code != "" && !strings.Contains(err.Error(), c.text) {
				t.Errorf("%v, want %s: %s", err, c.code, c.text)
			}
		})
	}
}

// TestSaidHash refuses a body that is not the one whose hash was signed.
func TestSaidHash(t *testing.T) {
	r, body := parse(t, string(orders["hash said"].wire(t)))
	body[0] ^= 1
	if err := verify(NewVerifier(), r, body, kinesisTerms); codeOf(err) != CodeInvalid || !strings.Contains(err.Error(), "x-amz-content-sha256") {
		t.Error(err)
	}
}

// TestLengthUnsent accepts a signed length that HTTP/2 did not carry.
func TestLengthUnsent(t *testing.T) {
	r, body := parse(t, string(orders["plain"].wire(t)))
	r.Header.Del("Content-Length")
	r.ContentLength = -1
	if err := verify(NewVerifier(), r, body, kinesisTerms); err != nil {
		t.Error(err)
	}
}

func TestRead(t *testing.T) {
	const all = "X-Amz-Algorithm=A&X-Amz-Credential=C&X-Amz-Signature=S&X-Amz-SignedHeaders=H&X-Amz-Date=D"
	for _, c := range []struct {
		name, header, query string
		want                string
	}{
		{"nothing", "", "", CodeMissing + ": Missing Authentication Token"},
		{"another scheme", "Basic eDp5", "", CodeMissing + ": Missing Authentication Token"},
		{"both", "AWS4-HMAC-SHA256 Credential=a", all, CodeInvalid + ": " + messageTwo},
		{"query", "", all, ""},
		{"query in part", "", "X-Amz-Algorithm=A&X-Amz-Date=D&X-Amz-Credential=C&X-Amz-Signature=S", CodeIncomplete + ": AWS query-string parameters must include 'X-Amz-SignedHeaders'. Re-examine the query-string parameters."},
		{"header in part", "AWS4-X Signature=b", "", CodeIncomplete + ": Authorization header requires 'Credential' parameter. Authorization header requires 'SignedHeaders' parameter. " +
			"Authorization header requires existence of either a 'X-Amz-Date' or a 'Date' header. Authorization=AWS4-X Signature=b"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r, err := http.NewRequest(http.MethodPost, "http://localhost/?"+c.query, nil)
			if err != nil {
				t.Fatal(err)
			}
			if c.header != "" {
				r.Header.Set("Authorization", c.header)
			}
			if _, err := Read(r); err != nil && err.Error() != c.want || err == nil && c.want != "" {
				t.Errorf("got %v, want %s", err, c.want)
			}
		})
	}
}

// TestOnlyTheOwnerFillsTheCache has strangers guess.
func TestOnlyTheOwnerFillsTheCache(t *testing.T) {
	r, body := parse(t, string(orders["plain"].wire(t)))
	v := NewVerifier()
	terms := kinesisTerms
	terms.Secret = "guess"
	if verify(v, r, body, terms) == nil || v.keys.Len() != 0 {
		t.Error("a wrong signature left a key behind")
	}
	if err := verify(v, r, body, kinesisTerms); err != nil || v.keys.Len() != 1 {
		t.Errorf("%v, %d keys", err, v.keys.Len())
	}
}
