// Package cbor11 reads and writes AWS CBOR 1.1 bodies as shapes describe them: what the
// Java SDK speaks by default. It differs from plain CBOR in its times, which are
// milliseconds.
//
// Like json11 it makes one pass over the body, leaves strings and blobs where they lie,
// and has its recursion and memory bounded by shape.Arena.
package cbor11

import (
	"errors"
	"math"
	"unicode/utf8"

	"github.com/runnel-io/runnel/api/awsapi/shape"
)

// ErrSyntax tells that a body is not CBOR, or is CBOR beyond all reason: nested deeper
// than 1,000 or of more values than any request has.
var ErrSyntax = errors.New("cbor: malformed body")

// Decode reads body, one CBOR value, as s describes it. The result aliases body, which
// Decode may overwrite. Unknown members are skipped, null is absent.
//
// mismatch is the message for the first value whose type is wrong, "" if there is none;
// the result is then useless. Syntax is checked to the end all the same. A nil s checks
// syntax alone.
func Decode(body []byte, s *shape.Shape, a *shape.Arena) (v shape.Value, mismatch string, err error) {
	return decodeBody(parser{b: body, arena: a}, s)
}

// DecodeV2 is Decode for Smithy RPC v2 CBOR, whose timestamps are always in seconds. It reports NaN
// as a mismatch, because a shape.Value cannot hold it.
func DecodeV2(body []byte, s *shape.Shape, a *shape.Arena) (v shape.Value, mismatch string, err error) {
	return decodeBody(parser{b: body, arena: a, v2: true}, s)
}

func decodeBody(p parser, s *shape.Shape) (v shape.Value, mismatch string, err error) {
	if s == nil {
		err = p.skip(maxDepth)
	} else {
		v, err = p.value(s)
	}
	if err != nil {
		return shape.Value{}, "", err
	}
	if p.i != len(p.b) {
		return shape.Value{}, "", ErrSyntax
	}
	return v, p.mismatch, nil
}

type parser struct {
	b        []byte
	i        int // next byte
	arena    *shape.Arena
	mismatch string
	v2       bool
}

// fits notes the mismatch, if it is the first, of a value that arrived as got.
func (p *parser) fits(s *shape.Shape, got shape.Got) bool {
	message := shape.Mismatch(s.Kind, got)
	p.note(message)
	return message == ""
}

func (p *parser) note(message string) {
	if p.mismatch == "" {
		p.mismatch = message
	}
}

// value reads a value of shape s.
func (p *parser) value(s *shape.Shape) (shape.Value, error) {
	h, err := p.untagged()
	if err != nil {
		return shape.Value{}, err
	}
	switch h.major {
	case majorUint, majorNegative:
		if p.v2 && s.Kind == shape.Timestamp {
			return p.number(s, s.Kind.Fraction(float64(h.integer()))), nil
		}
		return p.number(s, s.Kind.Whole(h.integer())), nil
	case majorBytes:
		return p.blob(s, h)
	case majorText:
		return p.text(s, h)
	case majorArray:
		if !p.fits(s, shape.GotList) {
			return shape.Value{}, p.pass(h, maxDepth)
		}
		return p.nested(s, h)
	case majorMap:
		if !p.fits(s, shape.GotMap) {
			return shape.Value{}, p.pass(h, maxDepth)
		}
		return p.nested(s, h)
	}
	return p.simple(s, h), nil
}

func (p *parser) number(s *shape.Shape, n int64) shape.Value {
	if !p.fits(s, shape.GotNumber) {
		return shape.Value{}
	}
	return shape.Value{Num: n, Set: true}
}

func (p *parser) simple(s *shape.Shape, h head) shape.Value {
	switch {
	case p.v2 && h.isFloat() && math.IsNaN(h.float()):
		p.note("NaN is not a supported value")
	case h.isFloat():
		return p.number(s, s.Kind.Fraction(h.float()))
	case h.arg == simpleTrue, h.arg == simpleFalse:
		p.fits(s, shape.GotBoolean)
		return shape.Value{Num: int64(h.arg - simpleFalse), Set: true}
	}
	return shape.Value{} // null or undefined
}

func (p *parser) blob(s *shape.Shape, h head) (shape.Value, error) {
	bytes, err := p.bytes(h)
	if err != nil || !p.fits(s, shape.GotBlob) {
		return shape.Value{}, err
	}
	return shape.Value{Bytes: bytes, Set: true}, nil
}

func (p *parser) text(s *shape.Shape, h head) (shape.Value, error) {
	text, err := p.string(h)
	if err != nil || !p.fits(s, shape.GotString) {
		return shape.Value{}, err
	}
	v := shape.Value{Bytes: text, Set: true}
	switch s.Kind {
	case shape.Blob: // base64 is for those who have nothing better
		p.note(shape.Unlike(shape.Blob, shape.GotString))
	case shape.Boolean:
		b, message := shape.BooleanText(string(text))
		p.note(message)
		if v = (shape.Value{Set: true}); b {
			v.Num = 1
		}
	}
	return v, nil
}

// nested reads a structure, list or map. The arena limits the recursion.
func (p *parser) nested(s *shape.Shape, h head) (v shape.Value, err error) {
	if !p.arena.Enter() {
		return v, ErrSyntax
	}
	switch s.Kind {
	case shape.Structure:
		v, err = p.structure(s, h)
	case shape.List:
		v, err = p.list(s, h)
	default:
		v, err = p.entries(s, h)
	}
	p.arena.Leave()
	return v, err
}

func (p *parser) structure(s *shape.Shape, h head) (shape.Value, error) {
	items, ok := p.arena.New(len(s.Members))
	if !ok {
		return shape.Value{}, ErrSyntax
	}
	for left := h.items(); p.more(&left); {
		name, err := p.name()
		if err != nil {
			return shape.Value{}, err
		}
		i := s.Index(name)
		if i < 0 {
			err = p.skip(maxDepth)
		} else {
			items[i], err = p.value(s.Members[i].Shape)
		}
		if err != nil {
			return shape.Value{}, err
		}
	}
	return shape.Value{Items: items, Set: true}, nil
}

func (p *parser) entries(s *shape.Shape, h head) (shape.Value, error) {
	g := p.arena.Gather(s)
	for left := h.items(); p.more(&left); {
		name, err := p.name()
		if err != nil {
			return shape.Value{}, err
		}
		v, err := p.value(s.Element)
		if err != nil {
			return shape.Value{}, err
		}
		g.AddEntry(shape.Value{Bytes: name, Set: true}, v)
	}
	return ended(&g)
}

func (p *parser) list(s *shape.Shape, h head) (shape.Value, error) {
	g := p.arena.Gather(s)
	for left := h.items(); p.more(&left); {
		var v shape.Value
		var err error
		if g.Full() {
			err = p.skip(maxDepth)
		} else {
			v, err = p.value(s.Element)
		}
		if err != nil {
			return shape.Value{}, err
		}
		g.Add(v)
	}
	return ended(&g)
}

// name reads the name of a member or the key of an entry.
func (p *parser) name() ([]byte, error) {
	h, err := p.untagged()
	if err != nil || h.major != majorText {
		return nil, ErrSyntax
	}
	return p.string(h)
}

// string reads the text that h begins.
func (p *parser) string(h head) ([]byte, error) {
	text, err := p.bytes(h)
	if err != nil || !utf8.Valid(text) {
		return nil, ErrSyntax
	}
	return text, nil
}

// bytes reads what h begins, a text or a blob. One that comes in chunks is put together
// where it lies.
func (p *parser) bytes(h head) ([]byte, error) {
	if !h.indefinite {
		return p.take(h.arg)
	}
	start := p.i
	end := start
	for left := h.items(); p.more(&left); {
		chunk, err := p.head()
		if err != nil || chunk.major != h.major || chunk.indefinite {
			return nil, ErrSyntax
		}
		part, err := p.take(chunk.arg)
		if err != nil {
			return nil, err
		}
		end += copy(p.b[end:], part)
	}
	return p.b[start:end:end], nil
}

func (p *parser) take(n uint64) ([]byte, error) {
	if n > uint64(len(p.b)-p.i) {
		return nil, ErrSyntax
	}
	start := p.i
	p.i += int(n)
	return p.b[start:p.i:p.i], nil
}

func ended(g *shape.Gather) (shape.Value, error) {
	v, ok := g.End()
	if !ok {
		return shape.Value{}, ErrSyntax
	}
	return v, nil
}
