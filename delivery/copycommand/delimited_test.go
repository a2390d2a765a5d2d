package copycommand

import (
	"strings"
	"testing"
)

func TestIgnoreHeaderDropsNoLaterRows(t *testing.T) {
	c, err := Parse("t", "name,city", "csv ignoreheader 1")
	if err != nil {
		t.Fatal(err)
	}
	format, err := c.Format()
	if err != nil {
		t.Fatal(err)
	}
	for batch, want := range map[string]string{
		"name,city\n|Ann,Oslo\n|Bob,Rome\nCy,Bern\n":        "Ann Oslo Bob Rome Cy Bern",
		"Who,Where\nAnn,Oslo\n|Who,Where\nBob,Rome\n":       "Ann Oslo Bob Rome",
		"Ann,Oslo\n|Name,City\nBob,Rome\n|Cy,Bern\nDi,Graz": "Ann Oslo Bob Rome Cy Bern Di Graz",
	} {
		e, err := c.Encoder(&format, nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		var fields []string
		for record := range strings.SplitSeq(batch, "|") {
			runs, err := e.Encode([]byte(record))
			if err != nil {
				t.Fatal(err)
			}
			for _, run := range runs {
				fields = append(fields, strings.Fields(string(run.Text))...)
			}
		}
		if got := strings.Join(fields, " "); got != want {
			t.Errorf("%q gives %q, want %q", batch, got, want)
		}
	}
}
