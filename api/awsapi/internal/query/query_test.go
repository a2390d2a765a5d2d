package query

import (
	"bytes"
	"encoding/xml"
	"fmt"
	"io"
	"math"
	"net/url"
	"reflect"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/api/awsapi/shape"
)

// input has a member of each kind, and contains itself.
var input = func() *shape.Shape {
	s, text := &shape.Shape{Kind: shape.Structure}, &shape.Shape{Kind: shape.String}
	for _, kind := range []shape.Kind{shape.String, shape.Blob, shape.Integer, shape.Long, shape.Double, shape.Boolean, shape.Timestamp} {
		s.Members = append(s.Members, shape.Member{Name: kind.String(), Shape: &shape.Shape{Kind: kind}})
	}
	s.Members = append(s.Members,
		shape.Member{Name: "List", Shape: &shape.Shape{Kind: shape.List, Element: text}},
		shape.Member{Name: "Map", Shape: &shape.Shape{Kind: shape.Map, Key: text, Element: s}},
		shape.Member{Name: "Self", Shape: s},
	)
	return s
}()

func write(o shape.Out, s *shape.Shape, v shape.Value) {
	switch e := o.Encoder; s.Kind {
	case shape.Structure:
		o.Item(members(s, v))
	case shape.List:
		e.BeginList()
		for _, element := range v.Items {
			write(o, s.Element, element)
		}
		e.EndList()
	case shape.Map:
		o.Item(func(o shape.Out) {
			for all := v.Items; len(all) > 0; all = all[2:] {
				o.Key(string(all[0].Bytes))
				write(o, s.Element, all[1])
			}
		})
	case shape.String:
		e.Text(string(v.Bytes))
	case shape.Blob:
		e.Blob(v.Bytes)
	case shape.Double:
		e.Float(math.Float64frombits(uint64(v.Num)))
	case shape.Boolean:
		e.Bool(v.Num != 0)
	case shape.Timestamp:
		e.Time(v.Num)
	default:
		e.Int(v.Num)
	}
}

func members(s *shape.Shape, v shape.Value) shape.Reply {
	return func(o shape.Out) {
		for i, item := range v.Items {
			if item.Set {
				o.Member(s.Members[i].Name)
				write(o, s.Members[i].Shape, item)
			}
		}
	}
}

// roundTrip decodes a form and encodes it as XML, through a buffer that it overflows.
func roundTrip(form string) (string, error) {
	f, err := Form(nil).Parse([]byte(form))
	if err != nil {
		return "", err
	}
	v, err := f.Decode(input, &shape.Arena{})
	if err != nil {
		return "", err
	}
	var out bytes.Buffer
	e := NewEncoder(16)
	e.Stream(&out)
	e.Encode(Root("R", "", members(input, v)))
	err = e.Flush()
	return strings.TrimPrefix(out.String(), xml.Header), err
}

var examples = map[string]string{
	"String=a+%3C%26%C3%A9%00&Unknown.x=1&&":            "<String>a &lt;&amp;é\ufffd</String>",
	"Long=-5000000000&Integer=7&Double=0.5":             "<Integer>7</Integer><Long>-5000000000</Long><Double>0.5</Double>",
	"Blob=aGk%3D&Boolean=true":                          "<Blob>aGk=</Blob><Boolean>true</Boolean>",
	"Timestamp=2026-01-02T03:04:05.5-01:00":             "<Timestamp>2026-01-02T04:04:05.5Z</Timestamp>",
	"List=":                                             "<List></List>",
	"List.member.10=c&List.member.9=b&List.member.1=a":  "<List><member>a</member><member>b</member><member>c</member></List>",
	"Map.entry.1.value.Self.String=v&Map.entry.1.key=k": "<Map><entry><key>k</key><value><Self><String>v</String></Self></value></entry></Map>",
}

func TestRoundTrip(t *testing.T) {
	for form, want := range examples {
		if got, err := roundTrip(form); err != nil || got != "<R>"+want+"</R>" {
			t.Errorf("%s: %s, %v; want %s", form, got, err, want)
		}
	}
}

func TestMalformedForms(t *testing.T) {
	var wide strings.Builder
	for i := range 4000 {
		fmt.Fprintf(&wide, "Map.entry.%d.key=k&Map.entry.%[1]d.value.Long=1&", i+1)
	}
	for form, want := range map[string]string{
		"String=%4":                             "percent-encoded",
		"String=%zz":                            "percent-encoded",
		"String=%ff":                            "UTF-8",
		"String=a&String=b":                     "String: expected a single value",
		"String.x=a":                            "String: expected a single value",
		"Self.Integer=2147483648":               `Self: Integer: "2147483648" is not a valid Integer`,
		"Double=NaN":                            "not a valid Double",
		"Timestamp=yesterday":                   "not a valid Timestamp",
		"Blob=%21":                              "not a valid Blob",
		"List=a":                                "expected member.1",
		"List.member=a":                         "not an index",
		"List.member.0=a":                       "not an index",
		"List.member.1=a&List.member.01=b":      "not an index",
		"Map.entry.1.value.Long=1":              "no key",
		strings.Repeat("Self.", 200) + "Long=1": "128 levels",
		strings.Repeat("a&", maxParams+1):       "32768 parameters",
		wide.String():                           "32768 values",
	} {
		if _, err := roundTrip(form); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.50s: %v, want %q", form, err, want)
		}
	}
}

// FuzzForm compares Parse with net/url, and checks that whatever decodes is written as well-formed XML.
func FuzzForm(f *testing.F) {
	for form := range examples {
		f.Add(form)
	}
	f.Fuzz(func(t *testing.T, form string) {
		parsed, err := Form(nil).Parse([]byte(form))
		if err != nil {
			return
		}
		got := url.Values{}
		for _, p := range parsed {
			got.Add(string(p.rest), string(p.value))
		}
		if want, err := url.ParseQuery(form); err == nil && !reflect.DeepEqual(got, want) {
			t.Fatalf("parsed as %v, want %v", got, want)
		}
		document, err := roundTrip(form)
		for d := xml.NewDecoder(strings.NewReader(document)); err == nil; {
			if _, err = d.Token(); err != nil && err != io.EOF {
				t.Fatalf("%s: %v", document, err)
			}
		}
	})
}
