package awsmodel

import (
	"go/build"
	"math/big"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

func TestImportsOnlyTheStandardLibrary(t *testing.T) {
	p, err := build.ImportDir(".", 0)
	if err != nil || len(p.Imports) == 0 {
		t.Fatalf("found the imports %v: %v", p.Imports, err)
	}
	for _, path := range p.Imports {
		if root, _, _ := strings.Cut(path, "/"); strings.Contains(root, ".") {
			t.Errorf("the model imports %s", path)
		}
	}
}

func TestNumbersKeepThePromisesOfTheAPIAndNoOthers(t *testing.T) {
	pattern := regexp.MustCompile(`^(0|([1-9]\d{0,128}))$`)
	compare := func(a, b string) int {
		x, _ := new(big.Int).SetString(a, 10)
		y, _ := new(big.Int).SetString(b, 10)
		return x.Cmp(y)
	}
	seen := map[string]bool{}
	for seed := range uint64(60) {
		st := New(Wild(seed)).CreateStream("orders", 1)
		for i := range 60 {
			if st.Put(strconv.Itoa(i), nil); i%20 == 19 {
				st.Split(st.Open()[0])
			}
		}
		shards := st.Shards()
		for _, sh := range shards {
			if len(sh.Parents) > 0 && compare(sh.Start, shards[sh.Parents[0]].Start) < 0 {
				seen["a child below its parent"] = true
			}
			for i, r := range sh.Records {
				if !pattern.MatchString(r.Number) || compare(r.Number, sh.Start) < 0 || sh.End != "" && compare(r.Number, sh.End) > 0 ||
					i > 0 && compare(r.Number, sh.Records[i-1].Number) <= 0 {
					t.Fatalf("seed %d: record %d of %s has the number %s", seed, i, sh.ID, r.Number)
				}
				seen[strconv.Itoa(len(r.Number))+" digits"] = true
				seen["a record at the start"] = seen["a record at the start"] || r.Number == sh.Start
				seen["a time that goes back"] = seen["a time that goes back"] || i > 0 && r.Arrived.Before(sh.Records[i-1].Arrived)
			}
		}
	}
	for _, freedom := range []string{"1 digits", "129 digits", "a child below its parent", "a record at the start", "a time that goes back"} {
		if !seen[freedom] {
			t.Errorf("no seed has %s", freedom)
		}
	}
}
