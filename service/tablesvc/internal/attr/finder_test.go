package attr

import "testing"

func TestIndexedLookupsAgreeWithDirectOnes(t *testing.T) {
	values := []Value{{}}
	for _, text := range []string{
		`{"S":"a"}`, `{"S":""}`, `{"S":"😀é"}`, `{"B":"YQ=="}`, `{"N":"1"}`, `{"NULL":true}`, `{"L":[]}`, `{"M":{}}`,
		`{"SS":["b","a",""]}`, `{"NS":["10","1","-2"]}`, `{"BS":["YQ=="]}`, `{"M":{"c":{"N":"1"},"a":{"L":[]},"ab":{"S":"a"}}}`,
		`{"L":[{"NULL":true},{"S":"z"},{"N":"1"},{"S":"a"},{"M":{}},{"S":"a"}]}`,
	} {
		v, err := ParseValue([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		values = append(values, v)
	}
	names := []string{"A", "a", "ab", "b", "c", "d"}
	indexed := &Finder{lookups: directLookups}
	for _, v := range values {
		for i, other := range values {
			look := func(f *Finder) [4]any {
				return [4]any{f.At(v, i), f.Get(v, names[i%len(names)]), f.Contains(v, other), f.Length(v)}
			}
			if got, want := look(indexed), look(&Finder{}); got != want {
				t.Errorf("lookup %d in %v: %v, want %v", i, v, got, want)
			}
		}
	}
}

func TestRepeatedLookupsShareOneIndex(t *testing.T) {
	var f Finder
	set := newSet(SS, []string{"a", "b"})
	look := func() { f.Contains(set, String("b")) }
	for range directLookups {
		look()
	}
	if f.indexes != nil {
		t.Error("the first lookups built an index")
	}
	look()
	if allocations := testing.AllocsPerRun(100, look); len(f.indexes) != 1 || allocations != 0 {
		t.Errorf("%d indexes, and %v allocations for each further lookup", len(f.indexes), allocations)
	}
}
