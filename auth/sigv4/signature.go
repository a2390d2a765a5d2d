package sigv4

import (
	"net/http"
	"net/url"
	"strings"
)

// Signature is what a request says of how it was signed. Nothing of it is verified.
type Signature struct {
	AccessKeyID string
	Region      string // "" if the credential has no scope
	Token       string // of a session

	algorithm  string
	credential string // AccessKeyID and scope
	headers    string // names, by semicolons
	signature  string
	date       string
	expires    string              // in the query only
	query      url.Values          // nil: signed in the header
	spellings  map[string][]string // of the names in query, by name in lower case
}

// Read reads the signature of r, which is refused if a part is missing.
func Read(r *http.Request) (Signature, error) {
	header := r.Header.Get("Authorization")
	var query url.Values
	if strings.Contains(r.URL.RawQuery, "X-Amz-Algorithm") {
		query = r.URL.Query()
	}
	inQuery := query.Has("X-Amz-Algorithm")
	switch {
	case header != "" && inQuery:
		return Signature{}, invalid(messageTwo)
	case inQuery:
		return readQuery(query)
	case !strings.HasPrefix(header, "AWS4-"):
		if s, ok := readV2(r); ok {
			return s, nil
		}
		return Signature{}, &Error{CodeMissing, messageMissing}
	}
	return readHeader(r.Header, header)
}

func readQuery(query url.Values) (Signature, error) {
	var missing strings.Builder
	for _, name := range []string{"X-Amz-Algorithm", "X-Amz-Credential", "X-Amz-Signature", "X-Amz-SignedHeaders", "X-Amz-Date"} {
		if query.Get(name) == "" {
			missing.WriteString("AWS query-string parameters must include '" + name + "'. ")
		}
	}
	if missing.Len() > 0 {
		return Signature{}, incomplete(missing.String() + "Re-examine the query-string parameters.")
	}
	s := Signature{
		algorithm: query.Get("X-Amz-Algorithm"), credential: query.Get("X-Amz-Credential"), headers: query.Get("X-Amz-SignedHeaders"),
		signature: query.Get("X-Amz-Signature"), date: query.Get("X-Amz-Date"), expires: query.Get("X-Amz-Expires"),
		Token: query.Get("X-Amz-Security-Token"), query: query, spellings: map[string][]string{},
	}
	for name := range query {
		lower := strings.ToLower(name)
		s.spellings[lower] = append(s.spellings[lower], name)
	}
	s.name()
	return s, nil
}

// readHeader reads "AWS4-HMAC-SHA256 Credential=..., SignedHeaders=..., Signature=...".
func readHeader(h http.Header, header string) (Signature, error) {
	s := Signature{date: h.Get("X-Amz-Date"), Token: h.Get("X-Amz-Security-Token")}
	algorithm, rest, _ := strings.Cut(header, " ")
	s.algorithm = algorithm
	odd := ""
	for part := range strings.SplitSeq(rest, ",") {
		name, value, pair := strings.Cut(strings.Trim(part, " "), "=")
		switch name {
		case "Credential":
			s.credential = value
		case "SignedHeaders":
			s.headers = value
		case "Signature":
			s.signature = value
		}
		if !pair {
			odd = "'" + part + "' not a valid key=value pair (missing equal-sign) in Authorization header: '" + header + "'."
		}
	}
	if s.date == "" {
		s.date = h.Get("Date")
	}
	if message := s.missing(); message != "" {
		return Signature{}, incomplete(message + "Authorization=" + header)
	}
	if odd != "" {
		return Signature{}, incomplete(odd)
	}
	s.name()
	return s, nil
}

func (s *Signature) missing() (message string) {
	const requires = "Authorization header requires "
	if s.credential == "" {
		message += requires + "'Credential' parameter. "
	}
	if s.signature == "" {
		message += requires + "'Signature' parameter. "
	}
	if s.headers == "" {
		message += requires + "'SignedHeaders' parameter. "
	}
	if s.date == "" {
		message += requires + "existence of either a 'X-Amz-Date' or a 'Date' header. "
	}
	return message
}

// Service returns the service in the scope of the signature, or "" if there is none. It counts
// from the end, because a Signature Version 4A scope has no region.
func (s *Signature) Service() string {
	if s.Version2() {
		return serviceS3
	}
	scope, ok := strings.CutSuffix(s.credential, "/"+terminator)
	if !ok {
		return ""
	}
	return scope[strings.LastIndexByte(scope, '/')+1:]
}

// name takes from the credential who signed, and for which region.
func (s *Signature) name() {
	id, scope, _ := strings.Cut(s.credential, "/")
	s.AccessKeyID = id
	if _, rest, ok := strings.Cut(scope, "/"); ok {
		s.Region, _, _ = strings.Cut(rest, "/")
	}
}
