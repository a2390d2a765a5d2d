package metadata

import (
	"fmt"
	"testing"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/stream"
)

func TestDocuments(t *testing.T) {
	w := newWorld(t)
	w.init(1)
	set := func(name string, version uint32, value string) *SetDocument {
		return &SetDocument{Name: name, Version: version, Value: []byte(value)}
	}
	w.must(set("a/2", 0, "two"))
	w.must(set("a/1", 0, "one"))
	w.must(set("b", 0, "b"))
	w.refused(set("b", 0, "again"), stream.CodeFenced)
	w.refused(set("b", 2, "newer"), stream.CodeFenced)
	w.refused(set("", 0, "x"), stream.CodeInvalidArgument)
	w.refused(set("c", 0, string(make([]byte, MaxDocumentBytes+1))), stream.CodeInvalidArgument)
	w.must(set("b", 1, "B"))
	w.must(set("a/2", 1, ""))
	w.refused(set("a/2", 1, ""), stream.CodeFenced)
	for range 2 {
		all := w.m.Documents("")
		if d, ok := w.m.Document("b"); !ok || d.Version != 2 || string(d.Value) != "B" || len(all) != 2 || all[0].Name != "a/1" || len(w.m.Documents("a/")) != 1 {
			t.Errorf("there are %d, b is %+v", len(all), d)
		}
		if want := len("a/1") + len("one") + len("b") + len("B"); w.m.documentBytes != want {
			t.Errorf("%d bytes are counted, not %d", w.m.documentBytes, want)
		}
		w.m = w.restore()
	}
}

// There is room for so much, and what is removed makes room.
func TestDocumentsAreBounded(t *testing.T) {
	testenv.IntegrationOnly(t)
	w := newWorld(t)
	w.init(1)
	value := make([]byte, MaxDocumentBytes)
	name := func(i int) string { return string([]byte{'n', byte(i), byte(i >> 8)}) }
	n := 0
	for (n+1)*(MaxDocumentBytes+3) <= MaxDocumentsBytes {
		w.must(&SetDocument{Name: name(n), Value: value})
		n++
	}
	w.refused(&SetDocument{Name: name(n), Value: value}, stream.CodeLimitExceeded)
	w.must(&SetDocument{Name: name(0), Version: 1, Value: value})
	w.must(&SetDocument{Name: name(1), Version: 1})
	w.must(&SetDocument{Name: name(n), Value: value})
}

// One account can not take the room of the others.
func TestAccountsHaveTheirShare(t *testing.T) {
	testenv.SlowUnderRace(t)
	w := newWorld(t)
	w.init(1)
	value := make([]byte, MaxDocumentBytes)
	name := func(account string, i int) string { return fmt.Sprintf("catalog/table/%s/us-east-1/%02d", account, i) }
	n := 0
	for ; (n+1)*(MaxDocumentBytes+len(name("111111111111", 0))) <= MaxAccountBytes; n++ {
		w.must(&SetDocument{Name: name("111111111111", n), Value: value})
	}
	w.m = w.restore()
	w.refused(&SetDocument{Name: name("111111111111", n), Value: value}, stream.CodeLimitExceeded)
	w.must(&SetDocument{Name: name("222222222222", n), Value: value})
	w.must(&SetDocument{Name: name("111111111111", 0), Version: 1, Value: value}) // as long as before
	w.must(&SetDocument{Name: name("111111111111", 0), Version: 2})
	w.must(&SetDocument{Name: name("111111111111", n), Value: value})
	w.must(&SetDocument{Name: name("222222222222", n), Version: 1})
	if len(w.m.accountBytes) != 1 {
		t.Errorf("there are counts of %d accounts", len(w.m.accountBytes))
	}
}
