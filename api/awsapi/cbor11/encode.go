package cbor11

import (
	"encoding/binary"
	"math"
	"strings"
	"unicode/utf8"

	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/sink"
)

// Encoder writes a value into its Buffer. Structures and lists are of indefinite length,
// as the service writes them.
type Encoder struct{ sink.Buffer }

// NewEncoder returns an Encoder whose buffer, reused from buf, is full once it holds
// limit bytes.
func NewEncoder(buf []byte, limit int) *Encoder { return &Encoder{sink.New(buf, limit)} }

// Encode writes a structure with the members that reply writes.
func (e *Encoder) Encode(reply shape.Reply) { shape.Out{Encoder: e}.Item(reply) }

// EncodeV2 is Encode for Smithy RPC v2 CBOR, whose timestamps are in seconds.
func (e *Encoder) EncodeV2(reply shape.Reply) { shape.Out{Encoder: encoderV2{e}}.Item(reply) }

type encoderV2 struct{ *Encoder }

func (e encoderV2) Time(ms int64) {
	e.Bytes = append(e.Bytes, timeTag)
	e.Float(float64(ms) / 1000)
}

// BeginStructure begins a structure.
func (e *Encoder) BeginStructure() {
	e.Room()
	e.Bytes = append(e.Bytes, endlessMap)
}

// EndStructure ends it.
func (e *Encoder) EndStructure() { e.Bytes = append(e.Bytes, breakByte) }

// BeginList begins a list.
func (e *Encoder) BeginList() {
	e.Room()
	e.Bytes = append(e.Bytes, endlessArray)
}

// EndList ends it.
func (e *Encoder) EndList() { e.Bytes = append(e.Bytes, breakByte) }

// Member names the value that follows.
func (e *Encoder) Member(name string) {
	e.Bytes = append(appendHead(e.Bytes, majorText, uint64(len(name))), name...)
}

// Text writes a string. What is not UTF-8 becomes the replacement character.
func (e *Encoder) Text(s string) {
	e.Room()
	if !utf8.ValidString(s) {
		s = replaceInvalid(s)
	}
	e.Member(s)
}

// Int writes a number.
func (e *Encoder) Int(v int64) {
	if v < 0 {
		e.Bytes = appendHead(e.Bytes, majorNegative, uint64(-1-v))
		return
	}
	e.Bytes = appendHead(e.Bytes, majorUint, uint64(v))
}

// Float writes a number.
func (e *Encoder) Float(v float64) {
	e.Bytes = binary.BigEndian.AppendUint64(append(e.Bytes, majorSimple<<5|next8Bytes), math.Float64bits(v))
}

// Bool writes true or false.
func (e *Encoder) Bool(v bool) {
	simple := uint64(simpleFalse)
	if v {
		simple = simpleTrue
	}
	e.Bytes = appendHead(e.Bytes, majorSimple, simple)
}

// Null writes null.
func (e *Encoder) Null() { e.Bytes = appendHead(e.Bytes, majorSimple, simpleNull) }

// Time writes milliseconds.
func (e *Encoder) Time(ms int64) {
	e.Bytes = append(e.Bytes, timeTag)
	e.Int(ms)
}

// Blob writes bytes as they are.
func (e *Encoder) Blob(b []byte) {
	e.Room()
	e.Bytes = appendHead(e.Bytes, majorBytes, uint64(len(b)))
	e.Raw(b)
}

// replaceInvalid has a replacement character for each bad byte, like the JSON encoder.
func replaceInvalid(s string) string {
	var b strings.Builder
	for _, r := range s {
		b.WriteRune(r)
	}
	return b.String()
}
