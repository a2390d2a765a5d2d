package setaside

import (
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/delivery/destination"
)

func line(id destination.ID, data string) string {
	return `{"attemptsMade":1,"rawData":"` + data + `","recordId":"` + id.String() + `"}` + "\n"
}

func TestReadRecordsAndParts(t *testing.T) {
	want := []destination.ID{{Sub: 3}, {Sub: 3, Part: 2}}
	n := 0
	for r, err := range Read(strings.NewReader(line(want[0], "YQ==") + line(want[1], "YQ=="))) {
		if err != nil || r.ID != want[n] || string(r.Data) != "a" {
			t.Fatalf("record %d: %+v, %v", n, r, err)
		}
		n++
	}
	if n != len(want) {
		t.Errorf("read %d records", n)
	}
}

// The limit is on each line, not on the object.
func TestReadLimitsALine(t *testing.T) {
	fits := line(destination.ID{}, strings.Repeat("A", maxDocumentBytes/2))
	long := line(destination.ID{}, strings.Repeat("A", maxDocumentBytes))
	var errs []error
	for _, err := range Read(io.MultiReader(strings.NewReader(fits), strings.NewReader(fits), strings.NewReader(long))) {
		errs = append(errs, err)
	}
	if len(errs) != 3 || errs[0] != nil || errs[1] != nil || !errors.Is(errs[2], errDocumentBytes) {
		t.Errorf("errors %v", errs)
	}
}

func TestOwnerOfALine(t *testing.T) {
	o := New(nil, nil).OwnedBy(Owner{Region: "eu-west-1"})
	for member, want := range map[string]error{
		``: nil, `"region":"eu-west-1",`: nil, `"region":"us-east-1",`: errForeign, `"account":"111111111111","region":"eu-west-1",`: errForeign,
	} {
		text := "{" + member + line(destination.ID{}, "YQ==")[1:]
		for _, err := range read(strings.NewReader(text), o) {
			if !errors.Is(err, want) {
				t.Errorf("%s: got %v, want %v", text, err, want)
			}
		}
		for _, err := range read(strings.NewReader(text), o.SharedWith("other")) {
			if ambiguous := err != nil && !errors.Is(err, errForeign); ambiguous != (member == "") {
				t.Errorf("%s with a namesake: %v", text, err)
			}
		}
	}
}

func TestConversionFailureHasItsPosition(t *testing.T) {
	r := &destination.Record{ID: destination.ID{Sub: 3}}
	d := New(nil, nil).document(r, destination.KindConversion, &destination.Failure{}, Try{})
	if d["sequenceNumber"] != r.Sequence.String() || d["subSequenceNumber"] != "3" {
		t.Errorf("the document is %v", d)
	}
}
