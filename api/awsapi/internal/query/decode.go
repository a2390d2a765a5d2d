// Package query reads the form-encoded requests of the AWS Query protocol and writes its XML responses.
//
// A parameter's name is the path of a value in the input:
//
//	Name=v                                   a member
//	Outer.Inner=v                            a member of a structure
//	List.member.1=v                          an element, counted from 1; List= is an empty list
//	Map.entry.1.key=k&Map.entry.1.value=v    an entry
//
// Flattened lists and renamed members, which some services' models have, are not supported.
package query

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/runnel-io/runnel/api/awsapi/shape"
)

// maxParams limits the memory that a form takes beside its text.
const maxParams = 1 << 15

// Form is the parameters of a request.
type Form []param

type param struct {
	head, rest []byte // the name's current segment, and those after it
	value      []byte
}

// Parse appends the parameters in text to f. It unescapes them in place, and the result aliases text.
func (f Form) Parse(text []byte) (Form, error) {
	for pair := range bytes.SplitSeq(text, []byte("&")) {
		if len(pair) == 0 {
			continue
		}
		if len(f) == maxParams {
			return nil, fmt.Errorf("the request has more than %d parameters", maxParams)
		}
		name, value, _ := bytes.Cut(pair, []byte("="))
		name, okName := unescape(name)
		value, okValue := unescape(value)
		if !okName || !okValue {
			return nil, errors.New("a parameter is not percent-encoded UTF-8")
		}
		f = append(f, param{rest: name, value: value})
	}
	return f, nil
}

func unescape(b []byte) (_ []byte, ok bool) {
	n := 0
	for i := 0; i < len(b); i, n = i+1, n+1 {
		switch b[n] = b[i]; b[n] {
		case '+':
			b[n] = ' '
		case '%':
			if i+2 >= len(b) {
				return nil, false
			}
			if _, err := hex.Decode(b[n:n+1], b[i+1:i+3]); err != nil {
				return nil, false
			}
			i += 2
		}
	}
	return b[:n:n], utf8.Valid(b[:n])
}

// Get returns the value of the parameter with that name, or "" unless there is exactly one.
func (f Form) Get(name string) (value string) {
	found := false
	for _, p := range f {
		if string(p.rest) == name {
			if found {
				return ""
			}
			found, value = true, string(p.value)
		}
	}
	return value
}

// Decode reads f as the structure s, and ignores parameters that s has no member for. It consumes f.
func (f Form) Decode(s *shape.Shape, a *shape.Arena) (shape.Value, error) {
	v, err := decoder{a}.value(s, f)
	if errors.Is(err, errOverflow) {
		err = errors.New(a.Overflow())
	}
	return v, err
}

// groups removes the first segment from each name, and yields the parameters that had the same one.
// Shorter segments come first, which puts indexes in numerical order.
func (f Form) groups() iter.Seq2[[]byte, Form] {
	for i := range f {
		f[i].head, f[i].rest, _ = bytes.Cut(f[i].rest, []byte("."))
	}
	slices.SortFunc(f, func(a, b param) int { return cmp.Or(len(a.head)-len(b.head), bytes.Compare(a.head, b.head)) })
	return func(yield func([]byte, Form) bool) {
		for len(f) > 0 {
			n, head := 1, f[0].head
			for n < len(f) && bytes.Equal(f[n].head, head) {
				n++
			}
			if !yield(head, f[:n]) {
				return
			}
			f = f[n:]
		}
	}
}

type decoder struct{ arena *shape.Arena }

var errOverflow = errors.New("the arena overflowed")

// within prefixes an error with the name of the member or element that it is about.
func within(name []byte, err error) error { return fmt.Errorf("%s: %w", name, err) }

func (d decoder) value(s *shape.Shape, f Form) (shape.Value, error) {
	if s.Kind != shape.Structure && s.Kind != shape.List && s.Kind != shape.Map {
		if len(f) != 1 || len(f[0].rest) != 0 {
			return shape.Value{}, errors.New("expected a single value")
		}
		return scalar(s.Kind, f[0].value)
	}
	if !d.arena.Enter() {
		return shape.Value{}, errOverflow
	}
	defer d.arena.Leave()
	if s.Kind == shape.Structure {
		return d.structure(s, f)
	}
	return d.collection(s, f)
}

func (d decoder) structure(s *shape.Shape, f Form) (_ shape.Value, err error) {
	items, ok := d.arena.New(len(s.Members))
	if !ok {
		return shape.Value{}, errOverflow
	}
	for name, member := range f.groups() {
		if i := s.Index(name); i >= 0 {
			if items[i], err = d.value(s.Members[i].Shape, member); err != nil {
				return shape.Value{}, within(name, err)
			}
		}
	}
	return shape.Value{Items: items, Set: true}, nil
}

// collection reads a list or a map. Gaps between indexes are closed.
func (d decoder) collection(s *shape.Shape, f Form) (shape.Value, error) {
	word, add := "member", d.element
	if s.Kind == shape.Map {
		word, add = "entry", d.entry
	}
	g := d.arena.Gather(s)
	for name, all := range f.groups() {
		if len(name) == 0 && len(all) == 1 && len(all[0].value) == 0 {
			continue // an empty collection
		}
		if string(name) != word {
			return shape.Value{}, fmt.Errorf("expected %s.1, %[1]s.2 and so on", word)
		}
		for index, one := range all.groups() {
			if _, err := strconv.ParseUint(string(index), 10, 31); err != nil || index[0] == '0' {
				return shape.Value{}, fmt.Errorf("%q is followed by %.20q, which is not an index from 1", word, index)
			}
			if err := add(&g, s, one); err != nil {
				return shape.Value{}, within(index, err)
			}
		}
	}
	v, ok := g.End()
	if !ok {
		return shape.Value{}, errOverflow
	}
	return v, nil
}

func (d decoder) element(g *shape.Gather, s *shape.Shape, f Form) (err error) {
	var v shape.Value
	if !g.Full() {
		v, err = d.value(s.Element, f)
	}
	g.Add(v)
	return err
}

func (d decoder) entry(g *shape.Gather, s *shape.Shape, f Form) (err error) {
	var key, v shape.Value
	for name, part := range f.groups() {
		switch string(name) {
		case "key":
			key, err = d.value(s.Key, part)
		case "value":
			v, err = d.value(s.Element, part)
		}
		if err != nil {
			return within(name, err)
		}
	}
	if !key.Set {
		return errors.New("the entry has no key")
	}
	g.AddEntry(key, v)
	return nil
}

func scalar(kind shape.Kind, text []byte) (v shape.Value, err error) {
	v.Set = true
	switch kind {
	case shape.String:
		v.Bytes = text
	case shape.Blob:
		v.Bytes, err = base64.StdEncoding.AppendDecode(nil, text)
	case shape.Integer:
		v.Num, err = strconv.ParseInt(string(text), 10, 32)
	case shape.Long:
		v.Num, err = strconv.ParseInt(string(text), 10, 64)
	case shape.Double:
		var f float64
		f, err = strconv.ParseFloat(string(text), 64)
		if v.Num = kind.Fraction(f); f-f != 0 { // NaN or infinite, which a shape.Value cannot hold
			err = strconv.ErrRange
		}
	case shape.Boolean:
		var b bool
		if b, err = strconv.ParseBool(string(text)); b {
			v.Num = 1
		}
	case shape.Timestamp:
		var t time.Time
		t, err = time.Parse(time.RFC3339, string(text))
		v.Num = t.UnixMilli()
	}
	if err != nil {
		return shape.Value{}, fmt.Errorf("%.100q is not a valid %s", text, kind)
	}
	return v, nil
}
