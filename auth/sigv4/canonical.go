package sigv4

import (
	"cmp"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
)

// canonical appends the canonical request of r to b, with the headers in guess replacing r's own headers.
// It returns nil if a signed header is missing, because no signature can then match.
func (s *Signature) canonical(b []byte, r *http.Request, guess map[string]string, query url.Values, length int, payloadHash string) []byte {
	b = append(b, r.Method...)
	b = append(b, '\n')
	if s.Service() == serviceS3 { // an object's key may have dots and empty segments
		b = append(b, cmp.Or(r.URL.EscapedPath(), "/")...)
	} else {
		b = appendPath(b, r.URL.EscapedPath())
	}
	b = append(b, '\n')
	b = appendQuery(b, query)
	b = append(b, '\n')
	for name := range strings.SplitSeq(s.headers, ";") {
		b = append(append(b, name...), ':')
		if value, ok := guess[name]; ok {
			b = append(b, value...)
		} else if b = s.appendHeader(b, r, name, length); b == nil {
			return nil
		}
		b = append(b, '\n')
	}
	b = append(b, '\n')
	b = append(b, s.headers...)
	b = append(b, '\n')
	return append(b, payloadHash...)
}

// appendPath appends a path as it was sent, without its detours, escaped once more.
func appendPath(b []byte, sent string) []byte {
	if sent == "/" || sent == "" {
		return append(b, '/')
	}
	clean := path.Clean("/" + sent)
	b = appendEscaped(b, clean, "/")
	if clean != "/" && strings.HasSuffix(sent, "/") {
		b = append(b, '/')
	}
	return b
}

// appendEscaped appends text with all bytes escaped but the unreserved ones and those
// of also.
func appendEscaped(b []byte, text, also string) []byte {
	const digits = "0123456789ABCDEF"
	for i := range len(text) {
		c := text[i]
		switch {
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9', c == '-', c == '_', c == '.', c == '~',
			strings.IndexByte(also, c) >= 0:
			b = append(b, c)
		default:
			b = append(b, '%', digits[c>>4], digits[c&15])
		}
	}
	return b
}

// appendQuery appends all parameters but the signature, escaped and then sorted.
func appendQuery(b []byte, query url.Values) []byte {
	if len(query) == 0 {
		return b
	}
	type parameter struct{ name, value string }
	all := make([]parameter, 0, len(query))
	for name, values := range query {
		if name == "X-Amz-Signature" {
			continue
		}
		name = string(appendEscaped(nil, name, ""))
		for _, value := range values {
			all = append(all, parameter{name, string(appendEscaped(nil, value, ""))})
		}
	}
	slices.SortFunc(all, func(a, b parameter) int { return cmp.Or(cmp.Compare(a.name, b.name), cmp.Compare(a.value, b.value)) })
	for i, p := range all {
		if i > 0 {
			b = append(b, '&')
		}
		b = append(append(append(b, p.name...), '='), p.value...)
	}
	return b
}

// appendHeader appends the values of a header, or returns nil if it was not sent.
func (s *Signature) appendHeader(b []byte, r *http.Request, name string, length int) []byte {
	switch name {
	case "host", ":authority":
		return appendCollapsed(b, r.Host)
	case "content-length": // which HTTP/2 need not send
		if length < 0 {
			return nil
		}
		return strconv.AppendInt(b, int64(length), 10)
	}
	values := headerValues(r, name)
	if len(values) == 0 {
		values = s.hoisted(name)
	}
	if len(values) == 0 {
		return nil
	}
	for i, v := range values {
		if i > 0 {
			b = append(b, ',')
		}
		b = appendCollapsed(b, v)
	}
	return b
}

// appendCollapsed appends text without outer spaces, and one space for several.
func appendCollapsed(b []byte, text string) []byte {
	text = strings.Trim(text, " ")
	for i := range len(text) {
		if text[i] != ' ' || text[i-1] != ' ' {
			b = append(b, text[i])
		}
	}
	return b
}
