package query

import (
	"encoding/base64"
	"encoding/xml"
	"strconv"
	"time"

	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/sink"
)

// Encoder writes a reply into its Buffer as XML. It implements shape.Encoder.
type Encoder struct {
	sink.Buffer

	next element   // of the value that follows; the zero value is an element of a list
	open []element // structures and lists that have not ended
}

type element struct {
	name  string
	xmlns string
	entry bool // it is the value of a map entry, which ends with it
}

// NewEncoder returns an Encoder whose buffer is full once it holds limit bytes.
func NewEncoder(limit int) *Encoder { return &Encoder{Buffer: sink.New(nil, limit)} }

// Encode writes a document. reply must write exactly one member, the root element.
func (e *Encoder) Encode(reply shape.Reply) {
	e.next, e.open = element{}, e.open[:0]
	e.Bytes = append(e.Bytes, xml.Header...)
	reply(shape.Out{Encoder: e})
}

// Root returns a document whose root element has a name, a namespace unless that is "", and members.
// Only an Encoder can write it.
func Root(name, xmlns string, members shape.Reply) shape.Reply {
	return func(o shape.Out) {
		o.Encoder.(*Encoder).next = element{name: name, xmlns: xmlns}
		o.Item(members)
	}
}

// Response returns the document for a successful operation. result may be nil.
func Response(operation, xmlns, requestID string, result shape.Reply) shape.Reply {
	if result == nil {
		result = func(shape.Out) {} // SDKs require the element if the operation's model has any output
	}
	return Root(operation+"Response", xmlns, func(o shape.Out) {
		o.Struct(operation+"Result", result)
		o.Struct("ResponseMetadata", func(o shape.Out) { o.Text("RequestId", requestID) })
	})
}

func (e *Encoder) write(parts ...string) {
	for _, p := range parts {
		e.Bytes = append(e.Bytes, p...)
	}
}

// escaped appends to an Encoder what xml.EscapeText writes.
type escaped struct{ *Encoder }

func (e escaped) Write(p []byte) (int, error) {
	e.Raw(p)
	e.Room()
	return len(p), nil
}

func (e *Encoder) escape(text string) { _ = xml.EscapeText(escaped{e}, []byte(text)) } // only the writer could fail

func (e *Encoder) begin() {
	e.Room()
	el := e.next
	if el.name == "" {
		el.name = "member"
	}
	e.next, e.open = element{}, append(e.open, el)
	e.write("<", el.name)
	if el.xmlns != "" {
		e.write(` xmlns="`, el.xmlns, `"`)
	}
	e.write(">")
}

func (e *Encoder) end() {
	el := e.open[len(e.open)-1]
	e.open = e.open[:len(e.open)-1]
	e.write("</", el.name, ">")
	if el.entry {
		e.write("</entry>")
	}
}

func (e *Encoder) plain(text string) {
	e.begin()
	e.write(text)
	e.end()
}

// BeginStructure begins a structure or a map.
func (e *Encoder) BeginStructure() { e.begin() }

// EndStructure ends it.
func (e *Encoder) EndStructure() { e.end() }

// BeginList begins a list.
func (e *Encoder) BeginList() { e.begin() }

// EndList ends it.
func (e *Encoder) EndList() { e.end() }

// Member names the value that follows.
func (e *Encoder) Member(name string) { e.next = element{name: name} }

// Key begins a map entry, whose value follows.
func (e *Encoder) Key(key string) {
	e.write("<entry><key>")
	e.escape(key)
	e.write("</key>")
	e.next = element{name: "value", entry: true}
}

// Text writes a string. Characters that XML cannot hold become the replacement character.
func (e *Encoder) Text(text string) {
	e.begin()
	e.escape(text)
	e.end()
}

// Int writes an integer.
func (e *Encoder) Int(v int64) { e.plain(strconv.FormatInt(v, 10)) }

// Float writes a finite number.
func (e *Encoder) Float(v float64) { e.plain(strconv.FormatFloat(v, 'g', -1, 64)) }

// Bool writes true or false.
func (e *Encoder) Bool(v bool) { e.plain(strconv.FormatBool(v)) }

// Time writes a timestamp in ISO 8601.
func (e *Encoder) Time(ms int64) { e.plain(time.UnixMilli(ms).UTC().Format(time.RFC3339Nano)) }

// Blob writes base64.
func (e *Encoder) Blob(b []byte) { e.plain(base64.StdEncoding.EncodeToString(b)) }
