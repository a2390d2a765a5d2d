package awsapi

import (
	"crypto/rand"
	"encoding/base64"
	"encoding/hex"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/runnel-io/runnel/api/awsapi/shape"
)

// answer writes the response of one request.
type answer struct {
	w         http.ResponseWriter
	control   *http.ResponseController
	id        string
	operation string
	code      string
	codec     *codec
	since     time.Time
	took      time.Duration // until the answer began
	begun     bool
	failed    bool // with a server error

	protocol  Protocol
	namespace string
	checksum  bool          // see Service.Checksum
	details   shape.Reply   // further members of an error; usually nil
	unread    *http.Request // whose body is discarded before an error is sent; usually nil
	raw       bool          // Operation.Serve has begun the response
	abort     bool          // and has failed

	errorShapes map[string]string // see Service.ErrorShapes
	exceptions  []string          // of a stream
}

// A client must accept an answer within writePatience and the time that bodyRate gives it.
const writePatience = 30 * time.Second

// begin makes the headers that every answer has. Names are spelt as the real service
// spells them, which HTTP/1.1 clients can see.
func begin(w http.ResponseWriter, r *http.Request) *answer {
	var random [16 + 64]byte
	_, _ = rand.Read(random[:]) // never fails
	a := &answer{w: w, control: http.NewResponseController(w), id: uuid([16]byte(random[:16])), since: time.Now()}
	if a.codec = codecOf(mediaType(r)); a.codec == nil {
		a.codec = jsonCodec
	}
	h := w.Header()
	h["x-amzn-RequestId"] = []string{a.id}
	h["x-amz-id-2"] = []string{base64.StdEncoding.EncodeToString(random[16:])}
	return a
}

// allowOrigin lets the page that sent r read the response. The caller has checked its origin.
func (a *answer) allowOrigin(r *http.Request) {
	if origin := r.Header.Get("Origin"); origin != "" {
		h := a.w.Header()
		h["Access-Control-Allow-Origin"] = []string{origin}
		h["Access-Control-Expose-Headers"] = []string{exposed}
		h["Vary"] = []string{"Origin"}
	}
}

const exposed = "x-amzn-RequestId,x-amzn-ErrorType,x-amz-request-id,x-amz-id-2,x-amzn-ErrorMessage,Date"

func uuid(b [16]byte) string {
	b[6] = b[6]&0x0f | 0x40
	b[8] = b[8]&0x3f | 0x80
	var out [36]byte
	hex.Encode(out[0:8], b[0:4])
	hex.Encode(out[9:13], b[4:6])
	hex.Encode(out[14:18], b[6:8])
	hex.Encode(out[19:23], b[8:10])
	hex.Encode(out[24:36], b[10:16])
	out[8], out[13], out[18], out[23] = '-', '-', '-', '-'
	return string(out[:])
}

// unbounded is the length of an answer that goes on.
const unbounded = -1

func writeDeadline(length int64) time.Time {
	return time.Now().Add(writePatience + time.Duration(length)*time.Second/bodyRate)
}

func (a *answer) begin(status int, media string, length int64) {
	a.begun, a.took = true, time.Since(a.since)
	// One deadline for all: a reader that takes a little now and then would hold the
	// answer's memory for ever. The error would be that the connection knows none.
	_ = a.control.SetWriteDeadline(writeDeadline(length))
	h := a.w.Header()
	if media != "" {
		h["Content-Type"] = []string{media}
	} else {
		h["Content-Type"] = nil // or it would be guessed
	}
	if length != unbounded {
		h["Content-Length"] = []string{strconv.FormatInt(length, 10)}
	}
	a.w.WriteHeader(status)
}

// Write sends a piece of the body.
func (a *answer) Write(p []byte) (int, error) { return a.w.Write(p) }

func (a *answer) whole(status int, media string, body []byte) {
	a.begin(status, media, int64(len(body)))
	_, _ = a.Write(body) // whoever does not read it does not get it
}

// reply answers with what reply writes; nil is an answer without a body.
func (a *answer) reply(status int, reply shape.Reply) error {
	if reply == nil && a.protocol == JSON10 {
		reply = func(shape.Out) {}
	}
	if reply == nil {
		a.begin(status, a.codec.media, 0)
		return nil
	}
	e := a.codec.measured(reply)
	defer a.codec.put(e)
	if a.checksum {
		a.w.Header()["x-amz-crc32"] = []string{strconv.FormatUint(uint64(a.codec.checksum(e, reply)), 10)}
	}
	a.begin(status, a.codec.media, e.Len())
	return e.send(a, reply)
}

// send sends what e has measured.
func (e *encoder) send(w io.Writer, reply shape.Reply) error {
	if whole, ok := e.Whole(); ok {
		_, err := w.Write(whole)
		return err
	}
	e.Stream(w)
	e.encode(reply)
	return e.Flush()
}

// fail answers an error, unless the answer has begun.
func (a *answer) fail(e *Error) {
	a.failed = isServerError(e)
	a.failNaming(e, "message")
}

// failType answers that a value has the wrong type. Only there the service spells
// Message with a capital letter.
func (a *answer) failType(mismatch string) {
	a.failNaming(&Error{Code: CodeSerialization, Message: mismatch}, "Message")
}

func (a *answer) failNaming(e *Error, member string) {
	if e == errTooLarge && (a.protocol == Query || a.errorShapes != nil) { // their SDKs cannot parse an empty body
		e = &Error{Code: "RequestEntityTooLarge", Message: "The request body exceeds 16 MiB.", Status: e.Status}
	}
	e = a.protocol.translate(e)
	a.code = e.Code
	if a.begun {
		a.abort = a.raw
		return
	}
	if a.unread != nil {
		discard(a.control, a.unread)
	}
	if a.errorShapes != nil && e.Code != "" {
		e = a.queryCompatible(e)
	}
	status := e.Status
	if status == 0 {
		status = http.StatusBadRequest
	}
	if e.Code == "" { // not of the service but of what stands before it
		a.code = strconv.Itoa(status)
		a.begin(status, "", 0)
		return
	}
	a.w.Header()["x-amzn-ErrorType"] = []string{e.Code}
	_ = a.reply(status, a.errorBody(e, status, member)) // whoever does not read it does not get it
}

// reply is the body of an error, whose message is in member.
func (e *Error) reply(member string) shape.Reply {
	return func(o shape.Out) {
		o.Text("__type", e.Code)
		if e.Message != "" {
			o.Text(member, e.Message)
		}
	}
}

// preflight answers a browser that asks whether it may ask.
func (a *answer) preflight(r *http.Request) {
	h := a.w.Header()
	delete(h, "x-amz-id-2")
	h["Access-Control-Max-Age"] = []string{"172800"}
	for asked, granted := range map[string]string{
		"Access-Control-Request-Headers": "Access-Control-Allow-Headers",
		"Access-Control-Request-Method":  "Access-Control-Allow-Methods",
	} {
		if v := r.Header.Get(asked); v != "" {
			h[granted] = []string{v}
		}
	}
	a.begin(http.StatusOK, "", 0)
}

// undetermined answers a request that names no operation.
func (a *answer) undetermined() {
	a.code = CodeAccessDenied
	a.whole(http.StatusForbidden, "application/xml", []byte("<AccessDeniedException>\n  <Message>"+
		messageUndetermined+"</Message>\n</AccessDeniedException>\n"))
}

// unknownXML answers a request in a protocol that the service does not speak.
func (a *answer) unknownXML() {
	a.code = CodeUnknownOperation
	a.whole(http.StatusNotFound, "application/xml", []byte("<UnknownOperationException/>\n"))
}

// wrapped answers a request of type application/json, which is another protocol's.
func (a *answer) wrapped(syntax error) {
	a.code = CodeUnknownOperation
	status := http.StatusNotFound
	if syntax != nil {
		a.code, status = CodeSerialization, http.StatusBadRequest
	}
	a.whole(status, typeJSON, []byte(`{"Output":{"__type":"com.amazon.coral.service#`+a.code+`"},"Version":"1.0"}`))
}

// emptyBody answers a request without a body: in CBOR, unless it says that it speaks JSON.
func (a *answer) emptyBody(media string, known bool) {
	if media != typeJSON11 && a.protocol == JSON11 {
		a.codec = cborCodec
	}
	if known {
		a.fail(&Error{Code: CodeSerialization})
		return
	}
	a.fail(&Error{Code: CodeUnknownOperation})
}
