package shapes

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/api/awsapi/json11"
	"github.com/runnel-io/runnel/api/awsapi/shape"
)

var request = Structure("Request",
	Required("Name", Matching(1, 3, Pattern("lower case", "[a-z]+|-")), ""),
	Optional("Enabled", &shape.Shape{Kind: shape.Boolean}, ""),
	Optional("Size", Integer(1, 2), ""),
	Optional("Modes", List(Enum("A", "B"), 0, 2), ""),
	Optional("Labels", &shape.Shape{Kind: shape.Map, Key: Text(1, 9), Element: Text(0, 9)}, ""),
	Optional("Rules", List(Structure("Rule", Optional("Target", Structure("Target", Unsupported("Vpc", Text(0, 9))), "")), 0, 9), ""),
	Unsupported("Layer", Text(0, 9)))

func decode(t *testing.T, body string) shape.Value {
	t.Helper()
	v, mismatch, err := json11.Decode([]byte(body), request, new(shape.Arena))
	if err != nil || mismatch != "" {
		t.Fatal(body, mismatch, err)
	}
	return v
}

func TestConstraints(t *testing.T) {
	for body, want := range map[string]string{
		`{"Name":"abc","Size":2,"Modes":["A","B"]}`: "",
		`{}`:                                 "must not be null",
		`{"Name":"abcd"}`:                    "length less than or equal to 3",
		`{"Name":"a-"}`:                      "pattern: lower case",
		`{"Name":"a","Size":0}`:              "value greater than or equal to 1",
		`{"Name":"a","Modes":["C"]}`:         "enum value set: [A, B]",
		`{"Name":"a","Modes":["A","A","A"]}`: "length less than or equal to 2",
	} {
		if got := shape.Validate(request, decode(t, body), ""); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", body, got, want)
		}
	}
}

func TestFindUnsupported(t *testing.T) {
	empty := func(_ shape.Kind, v shape.Value) bool { return len(v.Bytes) == 0 }
	for _, c := range []struct{ body, strict, lenient string }{
		{`{"Name":"a","Modes":["A"],"Labels":{"Layer":"x"},"Rules":[{},{"Target":{}}],"Layer":null}`, "", ""},
		{`{"Layer":""}`, "Layer", ""},
		{`{"Layer":"x","Rules":[{"Target":{"Vpc":""}}]}`, "Rules.Target.Vpc", "Layer"},
		{`{"Rules":[{},{"Target":{"Vpc":"x"}}]}`, "Rules.Target.Vpc", "Rules.Target.Vpc"},
	} {
		in := shape.StructOf(request, decode(t, c.body))
		strict, lenient := strings.Join(FindUnsupported(in, nil), "."), strings.Join(FindUnsupported(in, empty), ".")
		if strict != c.strict || lenient != c.lenient {
			t.Errorf("%s: got %q and %q, want %q and %q", c.body, strict, lenient, c.strict, c.lenient)
		}
	}
}

func TestReaders(t *testing.T) {
	in := shape.StructOf(request, decode(t, `{"Modes":["B","A"],"Labels":{"k":"v","e":""}}`))
	if got := Texts(in.Get("Modes")); !slices.Equal(got, []string{"B", "A"}) || Texts(shape.Value{Set: true}) != nil {
		t.Errorf("Texts returns %q, or is not nil for an empty list", got)
	}
	if got := TextMap(in.Get("Labels")); !maps.Equal(got, map[string]string{"k": "v", "e": ""}) || TextMap(shape.Value{}) == nil {
		t.Errorf("TextMap returns %q, or nil for an absent map", got)
	}
}

func TestPagesListEachWantedItemOnce(t *testing.T) {
	all, want := []int{1, 2, 3, 4, 5, 6, 7, 8, 9}, []int{2, 4, 6, 8}
	for limit := 1; limit <= 5; limit++ {
		var got []int
		for after, more := 0, true; more; after = got[len(got)-1] {
			var page []int
			page, more = Page(all, int64(limit), func(n int) bool { return n > after && n%2 == 0 })
			if len(page) != min(limit, len(want)-len(got)) || len(page) == 0 {
				t.Fatalf("limit %d: after %v comes the page %v", limit, got, page)
			}
			got = append(got, page...)
		}
		if !slices.Equal(got, want) {
			t.Errorf("limit %d: got %v, want %v", limit, got, want)
		}
	}
}

func TestWriters(t *testing.T) {
	e := json11.NewEncoder(nil, 1<<10)
	e.Encode(func(o shape.Out) {
		WriteText(o, "Empty", "")
		WriteText(o, "NextToken", "t")
		WriteMap(o, "Labels", map[string]string{"b": "2", `a"`: "1"})
		WriteTags(o, map[string]string{"b": "", "a": "1"})
		WriteList(o, "None", nil, func(shape.Out, int) {})
	})
	const want = `{"NextToken":"t","Labels":{"a\"":"1","b":"2"},"Tags":[{"Key":"a","Value":"1"},{"Key":"b","Value":""}],"None":[]}`
	if got := string(e.Bytes); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestUpdatesKeepWhatIsLeftOut(t *testing.T) {
	for body, want := range map[string]string{`{}`: "old true", `{"Name":"","Enabled":false}`: " false"} {
		name, enabled, in := "old", true, shape.StructOf(request, decode(t, body))
		ReadText(in, "Name", &name)
		ReadBool(in, "Enabled", &enabled)
		if got := name + " " + strconv.FormatBool(enabled); got != want {
			t.Errorf("%s: got %q, want %q", body, got, want)
		}
	}
}

func TestOn(t *testing.T) {
	var handled []int
	handle := On(strconv.Atoi, func(_ context.Context, _ string, n int) (shape.Reply, error) {
		handled = append(handled, n)
		return Empty(nil)
	})
	if reply, err := handle(t.Context(), "7"); reply == nil || err != nil {
		t.Errorf("no reply, or %v", err)
	}
	if _, err := handle(t.Context(), "seven"); err == nil || !slices.Equal(handled, []int{7}) {
		t.Errorf("got %v after handling %v", err, handled)
	}
}
