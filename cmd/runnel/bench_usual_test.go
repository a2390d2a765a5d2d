package main

import (
	"regexp"
	"testing"
)

func TestBenchUsual(t *testing.T) {
	t.Parallel()
	n := startCountedNode(t, "json", true)
	for name, c := range map[string]struct{ flags, record string }{
		"defaults": {"", `^[0-9a-f]{16}=\{"id":`},
		"chosen":   {"--size 20 --keys hot:1", `^hot=(?s:.){1,20}$`},
	} {
		must(t, "", "stream", "create", name)
		r := n.bench("usual --rate 500 --duration 300ms --poll-every 250ms --stream " + name + " " + c.flags)
		if r.Checked == nil || len(r.Checked.Broken) > 0 || r.Read.Records != r.Put.Records {
			t.Errorf("%s: read %d of %d records; checked %+v", name, r.Read.Records, r.Put.Records, r.Checked)
		}
		for _, record := range storedRecords(t, n.node.Addr(), name) {
			if !regexp.MustCompile(c.record).MatchString(record) {
				t.Fatalf("%s: stored %q", name, record)
			}
		}
	}
}
