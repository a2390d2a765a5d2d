package filter

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
	"unicode/utf8"
)

var metadata = []byte(`{"partitionKey":"key","approximateArrivalTimestamp":12.5}`)

// Values are separated by "|".
type example struct{ pattern, pass, drop string }

var ruleExamples = []example{
	{`"a","b"`, `"a"|"\u0062"|["x",["b"]]`, `"A"|""|null|{"a":"a"}|[]`},
	{`5`, `5|5.0|0.5e1`, `"5"|6`},
	{`9007199254740993`, `9007199254740993`, `9007199254740992`},
	{`100000000000000000000`, `1e20|100000000000000000000.0`, `100000000000000000001|1e999`},
	{`{"numeric":["=",12345678901234567891]}`, `12345678901234567891`, `12345678901234567890|12345678901234567892`},
	{`{"numeric":[">",-9007199254740993,"<=",-9007199254740992]}`, `-9007199254740992`, `-9007199254740993|-1e999`},
	{`null,true`, `null|true`, `"null"|"true"|false|0`},
	{`""`, `""`, `null|" "`},
	{`{"prefix":"1a"}`, `"1a"|"1ab"`, `"1A"|1`},
	{`{"suffix":".png"}`, `"a.png"`, `"a.PNG"`},
	{`{"prefix":{"equals-ignore-case":"Äb"}}`, `"äBc"`, `"cäb"`},
	{`{"suffix":{"equals-ignore-case":".Png"}}`, `"a.PNG"`, `".pngs"`},
	{`{"equals-ignore-case":"aB"}`, `"Ab"`, `"abc"`},
	{`{"wildcard":"a*b*ba"}`, `"abba"|"a-b-b-ba"`, `"aba"|"abbab"|"xabba"`},
	{`{"wildcard":"a\\*\\\\"}`, `"a*\\"`, `"ab\\"`},
	{`{"cidr":"10.0.0.0/24"},{"cidr":"2001:db8::/32"}`, `"10.0.0.255"|"2001:db8::1"`, `"10.0.1.0"|"x"`},
	{`{"numeric":[">",0,"<=",5]}`, `0.1|5`, `0|5.1|"3"|1e999`},
	{`{"numeric":["=",3e2]}`, `300`, `301|299`},
	{`{"exists":true}`, `null|0|[1]`, `{"a":1}|[]`},
	{`{"exists":false},1`, `{"a":1}|[]|1`, `null|2`},
	{`{"anything-but":"a"}`, `"b"|1|null|["a","b"]`, `"a"|["a"]|[]`},
	{`{"anything-but":[1,2]}`, `3|"1"`, `1|2.0`},
	{`{"anything-but":{"prefix":["a","b"]}}`, `"ca"`, `"ax"|"bx"`},
	{`{"anything-but":{"wildcard":"*/lib/*"}}`, `"/bin/"`, `"/usr/lib/x"`},
	{`{"anything-but":{"equals-ignore-case":["a"]}}`, `"b"`, `"A"`},
}

func examples() []example {
	all := []example{
		{`{"partitionKey":["key"],"approximateArrivalTimestamp":[{"numeric":[">",12]}]}`, `not JSON||{}`, ``},
		{`{"partitionKey":["other"],"data":{"a":[1]}}`, ``, `{"a":1}`},
		{`{"data":{"a":{"b":[{"exists":false}]}}}`, `{}|{"a":1}|{"a":{"c":1}}`, `{"a":{"b":1}}|{"a.b":1}|not JSON|{`},
		{`{"data":{"a":{"x":[1],"y":[2]}}}`, ` { "a" : [ 0, {"x":1 , "y":2} ] } `, `{"a":[{"x":1},{"y":2}]}`},
		{`{"data":{"a.b":[1]}}`, `{"a.b":1}|{"s":"\"}","\u0061":{"b":1}}`, `{"ab":1}|{"a":1}`},
		{`{"data":{"c":[3],"$or":[{"a":[1]},{"b":[2]}]}}`, `{"a":1,"c":3}|{"b":2,"c":3}`, `{"c":3}|{"a":1}`},
		{`{"$or":[{"data":{"a":[1]}},{"partitionKey":["key"]}]}`, `not JSON`, ``},
	}
	wrap := func(values string) string { return `{"v":` + strings.ReplaceAll(values, "|", `}|{"v":`) + `}` }
	for _, e := range ruleExamples {
		all = append(all, example{`{"data":{"v":[` + e.pattern + `]}}`, wrap(e.pass), wrap(e.drop)})
	}
	return all
}

func TestMatch(t *testing.T) {
	for _, e := range examples() {
		f, err := Compile([]string{`{"partitionKey":["never"]}`, e.pattern})
		if err != nil {
			t.Fatalf("%s: %v", e.pattern, err)
		}
		for want, values := range map[bool]string{true: e.pass, false: e.drop} {
			for data := range strings.SplitSeq(values, "|") {
				if values != "" && f.Match(metadata, []byte(data)) != want {
					t.Errorf("%s on %s: want %v", e.pattern, data, want)
				}
			}
		}
	}
}

func TestInvalidPatterns(t *testing.T) {
	rules := func(list string) string { return `{"data":{"v":[` + list + `]}}` }
	for _, c := range [][2]string{
		{``, "not valid JSON"},
		{rules(`1`) + `}`, "not valid JSON"},
		{`{}`, "at least one field"},
		{`{"data":["a"]}`, "must be an object"},
		{`{"data":{"a":1}}`, "values in a list"},
		{`{"$or":[{"price":[1]},{"eventID":[1]}]}`, `no such field as "price"`},
		{`{"$or":[{"eventID":[1]}]}`, "at least two"},
		{`{"data` + strings.Repeat(".a", maxFields) + `":[1]}`, "more than 100"},
		{rules(``), "empty"},
		{rules(`[1]`), "one operator"},
		{rules(`{"prefix":"a","suffix":"b"}`), "one operator"},
		{rules(`{"regex":"a"}`), "unknown operator"},
		{rules(`{"prefix":1}`), "takes a string"},
		{rules(`{"exists":1}`), "true or false"},
		{rules(`{"numeric":[">",5,"<",1]}`), "numeric takes"},
		{rules(`{"numeric":["!=",5]}`), "numeric takes"},
		{rules(`{"wildcard":"a**"}`), "consecutive"},
		{rules(`{"wildcard":"a\\"}`), "backslash"},
		{rules(`{"cidr":"10.0.0.1"}`), "network"},
		{rules(`{"anything-but":[]}`), "empty"},
	} {
		if _, err := Compile(c[:1]); err == nil || !strings.Contains(err.Error(), c[1]) {
			t.Errorf("%s: got %v, want %q", c[0], err, c[1])
		}
	}
}

// The result must not depend on how the data is spelled, which compares the walker with encoding/json.
func FuzzMatch(f *testing.F) {
	for _, e := range examples() {
		first, _, _ := strings.Cut(e.pass, "|")
		f.Add(e.pattern, []byte(first))
	}
	f.Fuzz(func(t *testing.T, pattern string, data []byte) {
		filter, err := Compile([]string{pattern})
		if err != nil {
			return
		}
		got := filter.Match(metadata, data)
		var tree any
		decoder := json.NewDecoder(bytes.NewReader(data))
		decoder.UseNumber()
		if !json.Valid(data) || !utf8.Valid(data) || decoder.Decode(&tree) != nil {
			return
		}
		if respelled, _ := json.MarshalIndent(tree, "", ""); filter.Match(metadata, respelled) != got {
			t.Errorf("%s gives %v for %s, but not for %s", pattern, got, data, respelled)
		}
	})
}
