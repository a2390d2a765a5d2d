package shape

// Encoder writes one value in some encoding. Begin and End come in pairs;
// inside a structure each value follows its Member. Errors of the sink are the
// encoder's to keep. An encoder must not keep a text or blob after the call.
type Encoder interface {
	BeginStructure()
	EndStructure()
	BeginList()
	EndList()
	Member(name string)
	Text(string)
	Int(int64)
	Float(float64)
	Bool(bool)
	Time(ms int64)
	Blob([]byte)
}

// Reply writes the members of an answer. It must write the same when it is
// called again: a long answer is first measured, then sent. A nil Reply is an
// answer without a body.
type Reply func(Out)

// Out writes members of a structure.
type Out struct{ Encoder }

// Key writes the key of a map entry, whose value must follow. Write the map itself with Struct. Unlike
// the name of a member, a key can be any text.
func (o Out) Key(key string) {
	if e, ok := o.Encoder.(interface{ Key(string) }); ok {
		e.Key(key)
		return
	}
	o.Member(key)
}

// Text writes a string member.
func (o Out) Text(name, value string) { o.Member(name); o.Encoder.Text(value) }

// Int writes a number member.
func (o Out) Int(name string, value int64) { o.Member(name); o.Encoder.Int(value) }

// Float writes a double.
func (o Out) Float(name string, value float64) { o.Member(name); o.Encoder.Float(value) }

// Bool writes a boolean member.
func (o Out) Bool(name string, value bool) { o.Member(name); o.Encoder.Bool(value) }

// Time writes a timestamp member.
func (o Out) Time(name string, ms int64) { o.Member(name); o.Encoder.Time(ms) }

// Blob writes a blob member.
func (o Out) Blob(name string, value []byte) { o.Member(name); o.Encoder.Blob(value) }

// Struct writes a structure member.
func (o Out) Struct(name string, members Reply) { o.Member(name); o.Item(members) }

// Item writes a structure that is an element of a list.
func (o Out) Item(members Reply) {
	o.BeginStructure()
	members(o)
	o.EndStructure()
}

// List writes a list member; elements writes its elements.
func (o Out) List(name string, elements Reply) {
	o.Member(name)
	o.BeginList()
	elements(o)
	o.EndList()
}

// Texts writes a member that is a list of strings.
func (o Out) Texts(name string, values ...string) {
	o.List(name, func(o Out) {
		for _, v := range values {
			o.Encoder.Text(v)
		}
	})
}

// JSONStreamer appends its JSON form to a buffer. Between pieces it passes the buffer to spill, which
// may send and empty it, and continues with the result.
type JSONStreamer interface {
	StreamJSON(dst []byte, spill func([]byte) []byte) []byte
}

// Null writes a null element of a list. It panics unless the protocol is JSON or CBOR.
func (o Out) Null() { o.Encoder.(interface{ Null() }).Null() }

// Document writes a value of kind Document. It panics unless the protocol is JSON.
func (o Out) Document(value JSONStreamer) {
	o.Encoder.(interface{ Document(JSONStreamer) }).Document(value)
}
