package tags

import (
	"errors"
	"maps"
	"strconv"
	"strings"
	"testing"
)

type set = map[string]string

func TestApplyRemovesAndThenSetsInACopy(t *testing.T) {
	old := set{"a": "1", "b": "2", "aws:old": "\n"}
	got, err := Rules{Check: NoControlCharacters}.Apply(old, set{"a": "3"}, []string{"a", "b", "missing"})
	if want := (set{"a": "3", "aws:old": "\n"}); err != nil || !maps.Equal(got, want) || len(old) != 3 || old["a"] != "1" {
		t.Errorf("got %v, %v, and the old tags are %v", got, err, old)
	}
	if got, err := (Rules{}).Apply(old, nil, []string{"a", "b", "aws:old"}); err != nil || got == nil || len(got) != 0 {
		t.Errorf("after removing every tag: %#v, %v", got, err)
	}
}

func TestApplyChecksEachTag(t *testing.T) {
	for _, c := range []struct{ key, value, want string }{
		{strings.Repeat("é", 128), strings.Repeat("é", 256), ""},
		{"aws", "aws:", ""},
		{"", "v", "a key has 1 to 128"},
		{strings.Repeat("k", 129), "", "a key has 1 to 128"},
		{"k", strings.Repeat("v", 257), "a value has at most 256"},
		{"AwS:stack", "", "reserved"},
		{"aws:\n", "", "control character"},
	} {
		_, err := Rules{Check: NoControlCharacters}.Apply(nil, set{c.key: c.value}, nil)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%.20q=%.20q: got %v, want %q", c.key, c.value, err, c.want)
		}
	}
}

func TestSystemTagsDoNotCount(t *testing.T) {
	full := set{"aws:cloudformation:stack-name": "s"}
	for i := range MaxCount {
		full[strconv.Itoa(i)] = ""
	}
	rules := Rules{TooMany: func(n int) error { return errors.New(strconv.Itoa(n)) }}
	if _, err := rules.Apply(full, set{"0": "changed", "new": ""}, []string{"1"}); err != nil {
		t.Errorf("at the limit: %v", err)
	}
	if _, err := rules.Apply(full, set{"new": ""}, nil); err == nil || err.Error() != "51" {
		t.Errorf("over the limit: %v", err)
	}
}
