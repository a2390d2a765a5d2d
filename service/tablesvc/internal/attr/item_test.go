package attr

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

const everyType = `{"a":{"S":"é"},"b":{"N":"-123.4"},"c":{"B":"AP8="},"d":{"SS":["","x"]},"e":{"NS":["0","123.4"]},` +
	`"f":{"BS":["AQ=="]},"g":{"M":{"k":{"NULL":true}}},"h":{"L":[{"BOOL":false},{"BOOL":true},{"L":[]}]}}`

func item(text string) Item { return must(ParseItem([]byte(text))) }

func value(text string) Value { return must(ParseValue([]byte(text))) }

func nested(levels int) string {
	return strings.Repeat(`{"L":[`, levels-1) + `{"SS":["x"]}` + strings.Repeat(`]}`, levels-1)
}

func TestGoldenBytes(t *testing.T) {
	const stored = "01" + "01610102c3a9" + "016202053d644e3d66" + "0163030200ff" + "01640403000178" + "01650507018004c2021829" +
		"016606020101" + "01670704016b0900" + "016808080a01000a01010800"
	if got := hex.EncodeToString(item(everyType).Encode(nil)); got != stored {
		t.Errorf("encoded as %s", got)
	}
	if got := must(DecodeItem(must(hex.DecodeString(stored)))).String(); got != everyType {
		t.Errorf("decoded as %s", got)
	}
	if got := hex.EncodeToString(AppendKey(AppendKey(nil, String("a\x00b")), Int(1))); got != "6100ff620001c1020001" {
		t.Errorf("key is %s", got)
	}
}

func TestSizes(t *testing.T) {
	for i, want := range []int{2, 5, 2, 1, 5, 1, 6, 11} {
		if v := item(everyType)[i].Value; v.Size() != want {
			t.Errorf("%s has size %d, want %d", v, v.Size(), want)
		}
	}
	padded := func(n int) string {
		return everyType[:len(everyType)-1] + `,"z":{"S":"` + strings.Repeat("x", n) + `"}}`
	}
	if size := item(padded(MaxItemSize - 42)).Size(); size != MaxItemSize {
		t.Errorf("size %d", size)
	}
	tooLarge := []byte(padded(MaxItemSize - 41))
	if _, err := ParseItem(tooLarge); err != errItemSize {
		t.Errorf("one byte over the limit: %v", err)
	}
	if _, err := ParseOperands(tooLarge); err != nil {
		t.Errorf("operands may be larger than an item: %v", err)
	}
	if _, err := ParseOperands([]byte(padded(maxOperandsSize))); err != errOperandsSize {
		t.Errorf("operands over their limit: %v", err)
	}
}

func TestEqualValuesAreIdentical(t *testing.T) {
	for in, want := range map[string]string{
		`{"NS":["1e1","9.0","-1"]}`:                         `{"NS":["-1","9","10"]}`,
		`{"M":{"b":{"N":"1"},"a":{"N":"2"},"b":{"N":"3"}}}`: `{"M":{"a":{"N":"2"},"b":{"N":"3"}}}`,
		` { "N" : null , "x" : [1,{}] , "\u0053" : "" } `:   `{"S":""}`,
		`{"S":"\ud83d\ude00\/<\u000a\u0000\"\\"}`:           `{"S":"😀/<\n\u0000\"\\"}`,
	} {
		if got := value(in); got != value(want) || got.String() != want {
			t.Errorf("%s became %s, want %s", in, got, want)
		}
	}
}

func TestBadValues(t *testing.T) {
	for want, inputs := range map[string][]string{
		"is empty":                          {`{}`, `null`, `{"s":"a"}`, `{"S":null}`, `{"L":[null]}`},
		"more than one datatypes":           {`{"S":"a","N":"1"}`},
		"must have the value of true":       {`{"NULL":false}`},
		"An string set  may not be empty":   {`{"SS":[]}`, `{"M":{"a":{"SS":[]}}}`},
		"An number set  may not be empty":   {`{"NS":[]}`},
		"Binary sets should not be empty":   {`{"BS":[]}`},
		"[b, a, b] contains duplicates.":    {`{"SS":["b","a","b"]}`},
		"[, ] contains duplicates.":         {`{"SS":["","",""]}`},
		"contains duplicates":               {`{"NS":["1","1.0"]}`, `{"BS":["AQ==","AQ=="]}`},
		"converted to a numeric value: xxx": {`{"NS":["` + strings.Repeat("x", 100_000) + `"]}`},
		"Empty attribute name":              {`{"M":{"":{"S":"a"}}}`},
		"Attribute name is too large":       {`{"M":{"` + strings.Repeat("x", 65536) + `":{"S":"a"}}}`},
		"Nesting Levels":                    {nested(MaxDepth + 1), nested(100_000)},
		"Malformed:true": {
			``, `[]`, `"a"`, `{"S":1}`, `{"N":1}`, `{"S":{}}`, `{"B":"A"}`, `{"BOOL":1}`, `{"L":{}}`, `{"SS":[null]}`, `{"x":]}`,
			`{"S":"a"`, `{"S":"a\`, `{"S":"\x"}`, `{"S""a"}`, `{"S":"a",}`, `{"S":"a"}x`, "{\"S\":\"\xff\"}", "{\"S\":\"\n\"}",
		},
	} {
		for _, in := range inputs {
			_, err := ParseValue([]byte(in))
			if e, ok := errors.AsType[*Error](err); !ok || !strings.Contains(fmt.Sprintf("%+v", *e), want) || len(e.Message) > 2*maxMessageBytes {
				t.Errorf("%.60s: error %.200v, want %q", in, err, want)
			}
		}
	}
}

func TestChangeRecordsEncodeBinaryTwice(t *testing.T) {
	got := item(`{"a":{"B":"AQ=="},"b":{"L":[{"BS":["AQ=="]},{"S":"AQ=="}]}}`).AppendChangeJSON(nil, 100)
	if string(got) != `{"a":{"B":"QVE9PQ=="},"b":{"L":[{"BS":["QVE9PQ=="]},{"S":"AQ=="}]}}` {
		t.Errorf("got %s", got)
	}
}

func TestExpandedJSONNeedsLittleMemory(t *testing.T) {
	it := item(`{"a":{"L":[` + strings.Repeat(`{"N":"1e125"},{"M":{}},`, 100) + `{"S":"` + strings.Repeat(`\u0000`, 1000) + `"}]}}`)
	want := it.String()
	var sent []byte
	rest := it.StreamJSON(nil, func(b []byte) []byte {
		sent = append(sent, b...)
		return b[:0]
	})
	if string(sent)+string(rest) != want || cap(rest) > 1000 {
		t.Errorf("streamed %d of %d bytes through a buffer of %d", len(sent)+len(rest), len(want), cap(rest))
	}
	if got := it.AppendChangeJSON(nil, len(want)); string(got) != want {
		t.Error("JSON that just fits was changed")
	}
	for _, limit := range []int{0, 500, len(want) - 1} {
		if n := len(it.AppendChangeJSON(nil, limit)); n <= limit || n > limit+200 {
			t.Errorf("%d bytes with a limit of %d", n, limit)
		}
	}
}

func TestItemsShareNoMutableMemory(t *testing.T) {
	text, stored := []byte(everyType), item(everyType).Encode(nil)
	parsed, decoded := must(ParseItem(text)), must(DecodeItem(stored))
	clear(text)
	clear(stored)
	changed := parsed[:3].With("b", Int(1)).With("a", Value{}).With("A", Int(2)).Pick("b", "a", "A", "b")
	if changed.String() != `{"A":{"N":"2"},"b":{"N":"1"}}` || parsed.String() != everyType || !decoded.Equal(parsed) {
		t.Errorf("changed %s, parsed %s, decoded %s", changed, parsed, decoded)
	}
}

func TestSetsAgreeWithBitMasks(t *testing.T) {
	set := func(mask int) Value {
		var members []string
		for i, member := range []string{"", "a", "aa", "b", "c"} {
			if mask>>i&1 == 1 {
				members = append(members, member)
			}
		}
		return newSet(SS, members)
	}
	for a := 1; a < 32; a++ {
		for b := 1; b < 32; b++ {
			if union, difference := Union(set(a), set(b)), Difference(set(a), set(b)); union != set(a|b) || difference != set(a&^b) {
				t.Fatalf("%s and %s: union %s, difference %s", set(a), set(b), union, difference)
			}
		}
	}
}

func TestCompositeKeysKeepOrderAndPrefixes(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	random := func() string {
		b := make([]byte, r.IntN(4))
		for i := range b {
			b[i] = "\x00\x01\xff"[r.IntN(3)]
		}
		return string(b)
	}
	for range 5000 {
		a, b, suffix := random(), random(), random()
		keyA, keyB := append(AppendKey(nil, Binary(a)), suffix...), append(AppendKey(nil, Binary(b)), random()...)
		if a != b && bytes.Compare(keyA, keyB) != strings.Compare(a, b) {
			t.Fatalf("%q and %q are in the wrong order", a, b)
		}
		if bytes.HasPrefix(keyA, AppendKeyPrefix(nil, Binary(b))) != strings.HasPrefix(a, b) {
			t.Fatalf("begins_with(%q, %q) is wrong", a, b)
		}
	}
}

func TestCorruptionIsReported(t *testing.T) {
	for _, stored := range []string{
		"", "02", "0101", "010161", "0101610105", "0101610b00", "010161018000", // version, truncation, type, padded length
		"010162090001610900", "0101610400", "010161040401620161", // unsorted names, empty set, unsorted set
		"0101610200", "0101610202c101", "0101610202c1ff", "01016102023e64", "0101610a0102", // numbers, boolean
		hex.EncodeToString(Item{{"a", Map(item(`{"a":` + nested(MaxDepth) + `}`))}}.Encode(nil)),
	} {
		if it, err := DecodeItem(must(hex.DecodeString(stored))); err != ErrCorrupt {
			t.Errorf("%s decodes as %s, %v", stored, it, err)
		}
	}
}

func TestDeepestValueCanBeStored(t *testing.T) {
	stored := item(`{"a":` + nested(MaxDepth) + `}`).Encode(nil)
	if depth := must(DecodeItem(stored)).Get("a").Depth(); depth != MaxDepth {
		t.Errorf("depth %d", depth)
	}
}

func FuzzParseItem(f *testing.F) {
	f.Add([]byte(everyType))
	f.Add([]byte(`{"\u00e9":{"x":[1],"NS":["1.5e-129","-9E125"]}}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		it, err := ParseItem(data)
		if err == nil && (!json.Valid(data) || !item(it.String()).Equal(it) || !must(DecodeItem(it.Encode(nil))).Equal(it)) {
			t.Fatalf("%q parses as %s", data, it)
		}
	})
}

func FuzzDecodeItem(f *testing.F) {
	f.Add(item(everyType).Encode(nil))
	f.Fuzz(func(t *testing.T, data []byte) {
		it, err := DecodeItem(data)
		if err == nil && (!bytes.Equal(it.Encode(nil), data) || !json.Valid(it.AppendJSON(nil))) {
			t.Fatalf("%x decodes as %s", data, it)
		}
	})
}

func BenchmarkItem(b *testing.B) {
	it := item(everyType)
	text, stored, buf := []byte(everyType), it.Encode(nil), make([]byte, 0, 1024)
	for name, run := range map[string]func(){
		"ParseItem":  func() { must(ParseItem(text)) },
		"AppendJSON": func() { it.AppendJSON(buf) },
		"DecodeItem": func() { must(DecodeItem(stored)) },
	} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				run()
			}
		})
	}
}
