package objectname

import (
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/stream"
)

func TestKeyTemplates(t *testing.T) {
	long := strings.Repeat("a", 200) + "/"
	cases := []struct {
		template   string
		compressed bool
		wrong      string // a part of the error, "" for none
	}{
		{"", false, ""},
		{"", true, ""},
		{"!{yyyy}", false, ""},
		{"a/!{yy}!{extension:.json}", true, ""},
		{"!{yyyy}", true, "must end with !{extension}"},
		{"a", false, "must contain a variable"},
		{"/a!{yyyy}", false, "must neither begin"},
		{"a!{yyyy}/", false, "must neither begin"},
		{"a//b!{yyyy}", false, "must neither begin"},
		{"a/../b!{yyyy}", false, "must neither begin"},
		{"a/./b!{yyyy}", false, `the path segment "."`},
		{"a b!{yyyy}", false, `" " is not allowed`},
		{"a!{yyyy", false, "not closed"},
		{"a!{year}", false, `unknown variable "year"`},
		{"a!{extension:json}", false, "must come last"},
		{"a!{extension:.}", false, "must come last"},
		{"a!{extension:.JSON}", false, "must come last"},
		{"!{extension}a", false, "must come last"},
		{"!{extension}!{yyyy}", false, "must come last"},
		{strings.Repeat(long, 4) + strings.Repeat("b", 178) + "!{yyyy}", false, ""},
		{strings.Repeat(long, 4) + strings.Repeat("b", 179) + "!{yyyy}", false, "longer than 986"},
	}
	for _, c := range cases {
		cfg := KeyConfig{Template: c.template, Channel: strings.Repeat("c", 128), ID: strings.Repeat("i", 26), Stream: "s"}
		if c.compressed {
			cfg.Extension = ".zst"
		}
		switch _, err := NewKeys(cfg); {
		case err == nil && c.wrong != "":
			t.Errorf("%s was accepted", c.template)
		case err != nil && (c.wrong == "" || !strings.Contains(err.Error(), c.wrong) || stream.CodeOf(err) != stream.CodeInvalidArgument):
			t.Errorf("%s: %v, want %q", c.template, err, c.wrong)
		}
	}
}

func TestKeys(t *testing.T) {
	b := Batch{ID: [16]byte{1}, Arrived: time.Date(2026, time.December, 2, 3, 4, 5, 0, time.FixedZone("", 3600))}
	cfg := KeyConfig{Channel: "lake", ID: "i1", Stream: "orders", Extension: ".gz"}
	key := func(template string, b Batch, cfg KeyConfig) string {
		t.Helper()
		cfg.Template = template
		k, err := NewKeys(cfg)
		if err != nil {
			t.Fatal(err)
		}
		name, err := k.Records(b)
		if err != nil {
			t.Fatal(err)
		}
		return name
	}
	const suffix = len("-00000000-0000-8000-8000-000000000000")
	for template, want := range map[string]string{
		"": "kinesis-channel/lake/i1/2026/12/02/02/lake-i1-2026-12-02-02-04|.gz",
		"!{stream-name}/!{yy}!{yyyy}=!{mm}!!{extension:.json.gz}": "orders/262026=04!|.json.gz",
	} {
		begin, end, _ := strings.Cut(want, "|")
		got := key(template, b, cfg)
		if !strings.HasPrefix(got, begin+"-") || !strings.HasSuffix(got, end) || len(got) != len(begin)+suffix+len(end) {
			t.Errorf("%s makes %s", template, got)
		}
		if again := key(template, b, cfg); again != got {
			t.Errorf("%s comes again as %s", got, again)
		}
		other := b
		other.ID[0]++
		if key(template, other, cfg) == got {
			t.Errorf("two batches are %s", got)
		}
	}
	elsewhere := cfg
	elsewhere.ID = "i2"
	if key("!{channel-name}!{extension}", b, cfg) == key("!{channel-name}!{extension}", b, elsewhere) {
		t.Error("two channels write the same object")
	}
}
