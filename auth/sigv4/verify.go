package sigv4

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/runnel-io/runnel/auth/recent"
)

const (
	algorithm  = "AWS4-HMAC-SHA256"
	terminator = "aws4_request"
	unsigned   = "UNSIGNED-PAYLOAD"
	serviceS3  = "s3" // the signing name whose rules differ

	basicTime = "20060102T150405Z"
	// Window is how far the time of a signature may be from now.
	Window = 5 * time.Minute
	// maxExpires bounds the life that a signature in the query gives itself.
	maxExpires = 7 * 24 * time.Hour
)

// Terms are what a signature must fit.
type Terms struct {
	Secret  string // of the access key
	Service string // e.g. kinesis
	Now     time.Time
}

// Verifier verifies signatures. Any goroutine may use it.
type Verifier struct {
	keys recent.Map[scope, signingKey]
}

// NewVerifier returns a Verifier.
func NewVerifier() *Verifier {
	return &Verifier{keys: recent.Map[scope, signingKey]{Size: maxKeys}}
}

// Payload is what a signature covers of a body.
type Payload struct {
	hash   [sha256.Size]byte
	length int
}

// PayloadOf takes a body as it was sent: before it is decompressed, and before anything is
// decoded in its place.
func PayloadOf(body []byte) Payload { return Payload{sha256.Sum256(body), len(body)} }

// Verify tells whether s, which was read from r, signs r with its body for these terms.
func (v *Verifier) Verify(s *Signature, r *http.Request, body Payload, t Terms) error {
	hash := hex.EncodeToString(body.hash[:])
	claimed := cmp.Or(s.payloadHash(r), hash)
	if _, _, err := v.verify(s, r, body.length, claimed, t); err != nil {
		return err
	}
	if claimed != hash && claimed != unsigned {
		return invalid(errDigest.Message)
	}
	return nil
}

// verify checks the signature of r, given the length of its body and what it claims to be the body's
// hash. It returns the scope and the time that were signed.
func (v *Verifier) verify(s *Signature, r *http.Request, length int, payloadHash string, t Terms) (sc scope, stamp string, err error) {
	if s.Version2() {
		return sc, "", s.verifyV2(r, payloadHash, t)
	}
	if sc, err = s.scope(t.Service); err != nil {
		return sc, "", err
	}
	if stamp, err = s.stamp(sc.date, t.Now); err != nil {
		return sc, "", err
	}
	if err := s.covers(r); err != nil {
		return sc, "", err
	}
	query := s.query
	if r.URL.RawQuery != "" {
		if query, err = url.ParseQuery(r.URL.RawQuery); err != nil {
			return sc, "", invalid("The query string cannot be read.")
		}
	}
	sc.secret = t.Secret
	buf := make([]byte, 0, 1024)
	for _, guess := range s.guesses(r) {
		if v.fits(s, sc, stamp, s.canonical(buf, r, guess, query, length, payloadHash)) {
			return sc, stamp, nil
		}
	}
	return sc, "", s.mismatch(r, length)
}

// fits computes the signature of a canonical request and compares.
func (v *Verifier) fits(s *Signature, sc scope, stamp string, canonical []byte) bool {
	if canonical == nil {
		return false
	}
	hash := sha256.Sum256(canonical)
	text := make([]byte, 0, 256)
	text = append(append(text, algorithm...), '\n')
	text = append(append(text, stamp...), '\n')
	text = append(append(text, s.credential[len(s.AccessKeyID)+1:]...), '\n')
	text = hex.AppendEncode(text, hash[:])
	key, known := v.keys.Get(sc)
	if !known {
		key = derive(sc)
	}
	var want [2 * sha256.Size]byte
	hex.Encode(want[:], mac(key[:], text))
	if subtle.ConstantTimeCompare(want[:], []byte(s.signature)) != 1 {
		return false
	}
	if !known {
		v.keys.Put(sc, key) // only who has the secret gets here, so nobody else can push keys out
	}
	return true
}

func mac(key, text []byte) []byte {
	h := hmac.New(sha256.New, key)
	h.Write(text)
	return h.Sum(nil)
}

// scope reads access key/date/region/service/aws4_request.
func (s *Signature) scope(service string) (scope, error) {
	if s.algorithm != algorithm {
		return scope{}, incomplete("Unsupported AWS 'algorithm': '" + s.algorithm + "'.")
	}
	parts := strings.Split(s.credential, "/")
	if len(parts) != 5 {
		return scope{}, incomplete("Credential must have exactly 5 slash-delimited elements, e.g. keyid/date/region/service/term, got '" + s.credential + "'")
	}
	sc := scope{date: parts[1], region: parts[2], service: parts[3]}
	switch {
	case sc.region == "" || len(sc.region) > maxRegion:
		return scope{}, invalid("Credential should be scoped to a valid region.")
	case sc.service != service:
		return scope{}, invalid("Credential should be scoped to correct service: '" + service + "'.")
	case parts[4] != terminator:
		return scope{}, invalid("Credential should be scoped with a valid terminator: '" + terminator + "'.")
	}
	return sc, nil
}

const maxRegion = 64

// stamp checks the time of the signature and returns it as it was signed.
func (s *Signature) stamp(scopeDate string, now time.Time) (string, error) {
	at, err := time.Parse(basicTime, s.date)
	if err != nil || len(s.date) != len(basicTime) {
		if at, err = http.ParseTime(s.date); err != nil {
			return "", incomplete("Date must be in ISO-8601 'basic format'. Got '" + s.date + "'.")
		}
	}
	stamp := at.UTC().Format(basicTime)
	if stamp[:8] != scopeDate {
		return "", invalid("Date in Credential scope does not match YYYYMMDD from ISO-8601 version of date from HTTP: '" +
			scopeDate + "' != '" + stamp[:8] + "', from '" + stamp + "'.")
	}
	life, lifeText := Window, "5 min."
	if s.expires != "" {
		seconds, err := strconv.ParseUint(s.expires, 10, 32)
		if life = time.Duration(seconds) * time.Second; err != nil || life > maxExpires {
			return "", incomplete("X-Amz-Expires must be a number of seconds up to 604800.")
		}
		lifeText = s.expires + " s"
	}
	text := func(t time.Time) string { return t.UTC().Format(basicTime) }
	switch {
	case at.Before(now.Add(-life)) && s.expires != "" && s.Service() == serviceS3:
		return "", errURLExpired
	case at.Before(now.Add(-life)):
		return "", invalid("Signature expired: " + stamp + " is now earlier than " + text(now.Add(-life)) + " (" + text(now) + " - " + lifeText + ")")
	case at.After(now.Add(Window)):
		return "", invalid("Signature not yet current: " + stamp + " is still later than " + text(now.Add(Window)) + " (" + text(now) + " + 5 min.)")
	}
	return stamp, nil
}

// covers checks that what must be signed is, and that names can be read in one way
// only.
func (s *Signature) covers(r *http.Request) error {
	last, host := "", false
	for name := range strings.SplitSeq(s.headers, ";") {
		if name <= last || !isHeaderName(name) && name != ":authority" {
			return invalid("SignedHeaders must be names in lower case, sorted and separated by semicolons.")
		}
		last = name
		host = host || name == "host" || name == ":authority"
	}
	if !host {
		return invalid("'Host' or ':authority' must be a 'SignedHeader' in the AWS Authorization.")
	}
	for name := range r.Header {
		if (strings.HasPrefix(name, "X-Amz-") || s.namesVideoStream(name)) && !s.Covers(strings.ToLower(name)) && !s.mayOmit(name) {
			return invalid("'" + name + "' must be a 'SignedHeader' in the AWS Authorization.")
		}
	}
	return nil
}

func isHeaderName(name string) bool {
	for i := range len(name) {
		c := name[i]
		if (c < 'a' || c > 'z') && (c < '0' || c > '9') && c != '-' && c != '_' && c != '.' {
			return false
		}
	}
	return true
}

// Covers reports whether a header, named in lower case, is among the SignedHeaders.
func (s *Signature) Covers(header string) bool {
	for name := range strings.SplitSeq(s.headers, ";") {
		if name == header {
			return true
		}
	}
	return false
}

// payloadHash is what the request says of its body, "" for nothing.
func (s *Signature) payloadHash(r *http.Request) string {
	if s.query != nil {
		if hash := s.query.Get("X-Amz-Content-Sha256"); hash != "" {
			return hash
		}
	}
	return r.Header.Get("X-Amz-Content-Sha256")
}
