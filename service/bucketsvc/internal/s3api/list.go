package s3api

import (
	"bufio"
	"encoding/base64"
	"encoding/binary"
	"net/url"
	"strings"

	"github.com/runnel-io/runnel/service/bucketsvc/store"
)

const (
	maxPage      = 1000
	tokenVersion = 1
)

func account(name, id string) element { return group(name, text("ID", id), text("DisplayName", id)) }

// listing holds the parameters that all listings of keys share.
type listing struct {
	store.Query
	encoding string
}

// listing reads them, given the names of the parameters for the page size and the start.
func (c *call) listing(limit, after string) (*listing, error) {
	l := &listing{store.Query{Prefix: c.query.Get("prefix"), Delimiter: c.query.Get("delimiter"), After: c.query.Get(after)}, c.query.Get("encoding-type")}
	if l.encoding != "" && l.encoding != "url" {
		return nil, invalid("encoding-type must be url.")
	}
	n, err := c.count(limit, maxPage)
	l.Limit = min(n, maxPage)
	return l, err
}

// keyEscapes makes the result of url.QueryEscape decode the same as a path and as a form.
var keyEscapes = strings.NewReplacer("+", "%20", "%2F", "/")

func (l *listing) encode(key string) string {
	if l.encoding == "" {
		return key
	}
	return keyEscapes.Replace(url.QueryEscape(key))
}

func (l *listing) root(name string, members ...element) element {
	return group(name, append(members, text("Prefix", l.encode(l.Prefix)), optional("Delimiter", l.encode(l.Delimiter)), optional("EncodingType", l.encoding))...)
}

func (l *listing) commonPrefix(prefix string) element {
	return group("CommonPrefixes", text("Prefix", l.encode(prefix)))
}

func (l *listing) writePrefixes(w *bufio.Writer, prefixes []string) {
	for _, prefix := range prefixes {
		e := l.commonPrefix(prefix)
		e.write(w)
	}
}

func (l *listing) entry(name string, o *store.Info) element {
	return group(name, text("Key", l.encode(o.Key)), timestamp("LastModified", o.Modified), text("ETag", quote(o.ETag)),
		optional("ChecksumAlgorithm", o.Algorithm), optional("ChecksumType", checksumType(o.Digest)), number("Size", o.Size), storageClass(o.Headers))
}

// replyPage completes result with a page. Each object is an element like entry, with further members.
func (c *call) replyPage(l *listing, page store.Page, result, entry element) error {
	result.add(text("Name", c.bucket.Name), number("MaxKeys", l.Limit), boolean("IsTruncated", page.Next != ""))
	result.rest = func(w *bufio.Writer) {
		for _, o := range page.Objects {
			e := l.entry(entry.name, &o)
			e.add(entry.members...)
			e.write(w)
		}
		l.writePrefixes(w, page.Prefixes)
	}
	return c.reply(result)
}

func (c *call) listObjects() error {
	l, err := c.listing("max-keys", "marker")
	if err != nil {
		return err
	}
	page, err := c.bucket.List(c.ctx, l.Query)
	if err != nil {
		return err
	}
	result := l.root("ListBucketResult", text("Marker", l.encode(l.After)), optional("NextMarker", l.encode(page.Next)))
	return c.replyPage(l, page, result, group("Contents", account("Owner", c.bucket.Account)))
}

func (c *call) listObjectsV2() error {
	l, err := c.listing("max-keys", "start-after")
	if err != nil {
		return err
	}
	token := c.query.Get("continuation-token")
	result := l.root("ListBucketResult", optional("StartAfter", l.encode(l.After)), optional("ContinuationToken", token))
	if token != "" {
		if l.After, l.Epoch, err = decodeToken(token); err != nil {
			return err
		}
	}
	page, err := c.bucket.List(c.ctx, l.Query)
	if err != nil {
		return err
	}
	result.add(number("KeyCount", len(page.Objects)+len(page.Prefixes)))
	if page.Next != "" {
		result.add(text("NextContinuationToken", encodeToken(page.Next, page.Epoch)))
	}
	entry := group("Contents")
	if strings.EqualFold(c.query.Get("fetch-owner"), "true") {
		entry.add(account("Owner", c.bucket.Account))
	}
	return c.replyPage(l, page, result, entry)
}

// encodeToken returns a continuation token. It needs no signature, because start-after can say the same.
func encodeToken(after string, epoch uint64) string {
	return base64.RawURLEncoding.EncodeToString(append(binary.BigEndian.AppendUint64([]byte{tokenVersion}, epoch), after...))
}

func decodeToken(token string) (after string, epoch uint64, err error) {
	b, err := base64.RawURLEncoding.DecodeString(token)
	if err != nil || len(b) < 9 || b[0] != tokenVersion {
		return "", 0, invalid("The continuation token provided is incorrect.")
	}
	return string(b[9:]), binary.BigEndian.Uint64(b[1:]), nil
}
