package s3api

import (
	"bufio"
	"bytes"
	"encoding/xml"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/service/bucketsvc/internal/backend"
	"github.com/runnel-io/runnel/service/bucketsvc/store"
)

const (
	mediaXML    = "application/xml"
	declaration = xml.Header
	namespace   = `xmlns="http://s3.amazonaws.com/doc/2006-03-01/"`
)

// element is a part of a response. The zero value writes nothing.
type element struct {
	name, attributes string // written as they are
	text             string
	members          []element
	// rest, if set, writes further members, so that a long list need not be in memory as elements.
	rest func(*bufio.Writer)
}

func text(name, value string) element               { return element{name: name, text: value} }
func group(name string, members ...element) element { return element{name: name, members: members} }
func boolean(name string, b bool) element           { return text(name, strconv.FormatBool(b)) }

func number[T int | int64](name string, n T) element {
	return text(name, strconv.FormatInt(int64(n), 10))
}

func timestamp(name string, t time.Time) element {
	return text(name, t.UTC().Format("2006-01-02T15:04:05.000Z"))
}

// optional is text, but omits an empty value.
func optional(name, value string) element {
	if value == "" {
		return element{}
	}
	return text(name, value)
}

func (e *element) add(members ...element) { e.members = append(e.members, members...) }

// write leaves errors to w.Flush.
func (e *element) write(w *bufio.Writer) {
	if e.name == "" {
		return
	}
	raw := func(parts ...string) {
		for _, part := range parts {
			_, _ = w.WriteString(part)
		}
	}
	if raw("<", e.name); e.attributes != "" {
		raw(" ", e.attributes)
	}
	raw(">")
	// Clients without an XML parser expect ETags as S3 writes them. Package xml would write &#34;.
	quote := ""
	for part := range bytes.SplitSeq([]byte(e.text), []byte(`"`)) {
		raw(quote)
		_ = xml.EscapeText(w, part)
		quote = "&quot;"
	}
	for i := range e.members {
		e.members[i].write(w)
	}
	if e.rest != nil {
		e.rest(w)
	}
	raw("</", e.name, ">")
}

func (c *call) send(prologue string, root element) error {
	w := bufio.NewWriterSize(c.w, 16<<10)
	_, _ = w.WriteString(prologue)
	root.write(w)
	return w.Flush()
}

func (c *call) reply(root element) error {
	c.w.Header().Set("Content-Type", mediaXML)
	root.attributes = namespace
	return c.send(declaration, root)
}

// keepAlive is well below the read timeouts of the SDKs.
const keepAlive = 10 * time.Second

// replyAfter responds with the result of work that can take minutes. Like S3, it then sends status 200
// early and white space from time to time; SDKs look for an error in the body of such a response.
func (c *call) replyAfter(work func() (element, error)) error {
	done, stopped := make(chan struct{}), make(chan struct{})
	begun := false
	supervise.Go(c.ctx, func() {
		defer close(stopped)
		for filler := declaration; ; filler = " " {
			select {
			case <-done:
				return
			case <-time.After(keepAlive):
			}
			if !begun {
				c.w.Header().Set("Content-Type", mediaXML)
			}
			begun = true
			_, _ = io.WriteString(c.w, filler) // if the client has gone, c.ctx ends the work
			_ = http.NewResponseController(c.w).Flush()
		}
	})
	result, err := func() (element, error) {
		defer func() { close(done); <-stopped }()
		return work()
	}()
	switch {
	case !begun && err != nil:
		return err
	case !begun:
		c.setVersion(c.newVersion)
		return c.reply(result)
	case err != nil:
		c.AuditItem(c.w, arn(bucketName(c.HTTP), c.key), translate(err)) // the request's own line goes by the status
		return c.send("", c.errorElement(err))
	}
	result.attributes = namespace
	return c.send("", result)
}

// Limits of a request's document. The largest valid ones list 10,000 parts or 1,000 long keys.
const (
	maxDocument = 4 << 20
	maxMarkup   = 150_000 // tags and attributes, which bounds nesting and what the document expands to
)

func malformed(format string, args ...any) error {
	return badRequest("MalformedXML", "The XML you provided was not well-formed or did not validate against our published schema: "+format+".", args...)
}

// unknown collects the elements that a document type does not name.
type unknown []struct{ XMLName xml.Name }

func (u unknown) check() error {
	if len(u) > 0 {
		return notImplemented("the element %.100q in this request", u[0].XMLName.Local)
	}
	return nil
}

func decodeXML(data []byte, into any) error {
	if bytes.Count(data, []byte("<"))+bytes.Count(data, []byte("=")) > maxMarkup {
		return malformed("it has more than %d tags and attributes", maxMarkup)
	}
	if err := xml.Unmarshal(data, into); err != nil {
		return malformed("%.200s", err.Error())
	}
	return nil
}

// readXML verifies the checksums of the request's body and decodes it.
func (c *call) readXML(into any) error {
	body, err := c.body()
	if err != nil {
		return err
	}
	return c.decodeBody(body, into)
}

func (c *call) decodeBody(body store.Body, into any) error {
	// Decoding takes several times the document's size, which the server's memory budget does not cover.
	if body.Size > 16<<10 {
		c.decoding.Lock()
		defer c.decoding.Unlock()
	}
	if body.Size > maxDocument {
		return malformed("it has more than %d bytes", maxDocument)
	}
	data, err := io.ReadAll(backend.Verify(body))
	if err != nil {
		return err
	}
	return decodeXML(data, into)
}
