package hive

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

// rowOf converts one object for columns given as name=type, and returns the row or "error".
func rowOf(t *testing.T, how Reading, object string, columns ...string) string {
	t.Helper()
	all := &Type{Kind: Struct}
	for _, c := range columns {
		name, kind, _ := strings.Cut(c, "=")
		of, err := Parse(kind)
		if err != nil {
			t.Fatal(err)
		}
		all.Fields = append(all.Fields, Field{Name: name, Type: of})
	}
	table, err := NewTable(all, how)
	if err != nil {
		t.Fatal(err)
	}
	rows, err := table.Rows([]byte(object))
	if err != nil {
		return "error"
	}
	return fmt.Sprint(rows[0])
}

func TestOpenXCoercions(t *testing.T) {
	for _, c := range []struct{ kind, value, openX, hive string }{
		{"array<string>", `"sale"`, "[[sale]]", "error"},
		{"array<array<int>>", `7`, "[[[7]]]", "error"},
		{"array<struct<a:int>>", `{"a":1}`, "[[[1]]]", "error"},
		{"array<int>", `"x"`, "error", "error"},
		{"array<string>", `""`, "[<nil>]", "error"},
		{"array<string>", `" "`, "[[ ]]", "error"},
		{"struct<a:string,b:int>", `["ann", 30]`, "[[ann 30]]", "error"},
		{"struct<a:string,b:int>", `["ann", 30, true]`, "error", "error"},
		{"struct<a:string,b:int>", `["ann"]`, "[[ann <nil>]]", "error"},
		{"struct<a:int>", `[]`, "[[<nil>]]", "error"},
		{"struct<a:int>", `" "`, "[<nil>]", "error"},
		{"struct<a:int>", `42`, "error", "error"},
		{"map<string,int>", `""`, "[<nil>]", "error"},
		{"map<string,int>", `[]`, "error", "error"},
		{"map<string,map<string,string>>", `{"Ké":{"É":"V"}}`, "[[ké [é V]]]", "[[Ké [É V]]]"},
		{"map<string,int>", `{"a":1,"A":2}`, "error", "[[a 1 A 2]]"},
		{"map<decimal(3,1),int>", `{"1":1,"1.0":2}`, "error", "error"},
	} {
		for how, want := range map[*Reading]string{{OpenX: true}: c.openX, {}: c.hive} {
			if got := rowOf(t, *how, `{"c":`+c.value+`}`, "c="+c.kind); got != want {
				t.Errorf("%s as %s with OpenX %v: got %s, want %s", c.value, c.kind, how.OpenX, got, want)
			}
		}
	}
	if got := rowOf(t, Reading{OpenX: true, CaseSensitive: true}, `{"c":{"K":1}}`, "c=map<string,int>"); got != "[[K 1]]" {
		t.Errorf("a case-sensitive map is %s", got)
	}
}

// A key that is spelled as the column or field fills it, however the name is quoted and whatever the options are.
func TestEverySpellingIsFilled(t *testing.T) {
	for name, key := range map[string]string{
		"userId": "userId", "USER": "USER", "first name": "first name", "`date`": "date", "`First Name`": "First Name", `"Order"`: "Order", " padded ": "padded",
		"a.B": "a.B", "`a.b`": "a.b", "`x:y,<z>`": "x:y,<z>", "`a``b`": "a`b", "Größe": `Gr\u00f6ße`, "$ref": "$ref",
		"\uFEFFid": "id", "id\u200B": "id", "'id'": "id", "[id]": "id", "[0]": "[0]",
	} {
		for _, how := range []Reading{
			{}, {CaseSensitive: true}, {OpenX: true}, {OpenX: true, CaseSensitive: true}, {OpenX: true, DotsInKeys: true}, {OpenX: true, DotsInKeys: true, CaseSensitive: true},
		} {
			object := fmt.Sprintf(`{"%s":1,"s":[{"%[1]s":2}]}`, key)
			if got := rowOf(t, how, object, name+"=int", "s=ARRAY<\n\tSTRUCT< "+name+" : INT >>"); got != "[1 [[2]]]" {
				t.Errorf("name %s with %+v: got %s", name, how, got)
			}
		}
	}
}

func TestFieldWithASpaceMatchesBothSpellings(t *testing.T) {
	for _, how := range []Reading{{}, {OpenX: true}, {OpenX: true, CaseSensitive: true}} {
		for _, c := range [][3]string{
			{"struct<first name:int>", `{"firstname":1}`, "[[1]]"},
			{"struct<First Name:int>", `{"firstname":1}`, "[[1]]"},
			{"struct<first name:int>", `{"first name":1,"firstname":2}`, "[[1]]"},
			{"struct<first name:int,firstname:int>", `{"firstname":2}`, "[[<nil> 2]]"},
		} {
			if got := rowOf(t, how, `{"s":`+c[1]+`}`, "s="+c[0]); got != c[2] {
				t.Errorf("%s into %s with %+v: got %s, want %s", c[1], c[0], how, got, c[2])
			}
		}
	}
}

func TestKeysAndColumns(t *testing.T) {
	type keys = map[string]string
	openX, sensitive, iceberg := Reading{OpenX: true}, Reading{OpenX: true, CaseSensitive: true}, Reading{CaseSensitive: true}
	mapped := func(how Reading, k keys) Reading { how.Keys = k; return how }
	for _, c := range []struct {
		how                   Reading
		columns, object, want string
	}{
		{openX, "id=int", `{"ID":1,"id":null}`, "[1]"},
		{openX, "id=int", `{"id":1,"ID":null}`, "[1]"},
		{openX, "id=int", `{"id":1,"ID":2}`, "[1]"},
		{openX, "id=int", `{"id":1,"id":2}`, "[2]"},
		{openX, "id=int", `{"Id":1,"ID":2}`, "error"},
		{openX, "id=int", `{"Id":1,"ID":1}`, "[1]"},
		{openX, "id=int", `{"Id":1,"ID":2,"id":3}`, "[3]"},
		{iceberg, "id=int", `{"Id":1,"ID":2}`, "error"},
		{Reading{OpenX: true, DotsInKeys: true}, "a_b=int a.b=int", `{"a.b":1}`, "[1 1]"},
		{Reading{OpenX: true, DotsInKeys: true}, "a_b=int a.b=int", `{"a_b":1,"a.b":2}`, "[1 2]"},
		{mapped(openX, keys{"TS": "Time"}), "ts=int", `{"time":1}`, "[1]"},
		{mapped(openX, keys{"ts": "time"}), "Ts=int", `{"time":1}`, "[1]"},
		{mapped(openX, keys{"a": "b"}), "a=int b=int", `{"b":1}`, "[1 1]"},
		{mapped(openX, keys{"a": "b", "b": "a"}), "a=int b=int", `{"a":1,"b":2}`, "[2 1]"},
		{mapped(openX, keys{"ts": "time"}), "s=struct<ts:int> u=struct<ts:int>", `{"s":{"time":1},"u":{"ts":2}}`, "[[1] [2]]"},
		{mapped(sensitive, keys{"big": "T"}), "t=int big=int", `{"T":1}`, "[<nil> 1]"},
		{mapped(sensitive, keys{"big": "T"}), "t=int big=int", `{"t":1}`, "[1 <nil>]"},
		{sensitive, "UserId=int", `{"userid":1}`, "[1]"},
		{sensitive, "userid=int", `{"userId":1}`, "error"},
		{sensitive, "s=struct<userid:int>", `{"s":{"userId":1}}`, "error"},
		{sensitive, "t=int", `{"t":null,"T":1}`, "[<nil>]"},
		{iceberg, "userid=int", `{"userId":1}`, "[1]"},
		{iceberg, "t=int T=int", `{"T":1}`, "[<nil> 1]"},
	} {
		if got := rowOf(t, c.how, c.object, strings.Fields(c.columns)...); got != c.want {
			t.Errorf("%s into %s with %+v: got %s, want %s", c.object, c.columns, c.how, got, c.want)
		}
	}
}

// A matcher guesses each key from earlier objects, which must never change a result.
func TestRowsDoNotDependOnEarlierRecords(t *testing.T) {
	keys := []string{`a`, `A`, `\u0061`, `b`, `B`, `a_b`, `a.b`, `other`, `a\"`}
	values := []string{`1`, `2`, `null`, `"x"`, `[`}
	columns, err := Parse("struct<a:int,b:int,a_b:int>")
	if err != nil {
		t.Fatal(err)
	}
	random := rand.New(rand.NewPCG(1, 2))
	for _, how := range []Reading{{}, {OpenX: true, CaseSensitive: true}, {OpenX: true, DotsInKeys: true}, {Keys: map[string]string{"b": "a"}}} {
		newTable := func() *Table {
			table, err := NewTable(columns, how)
			if err != nil {
				t.Fatal(err)
			}
			return table
		}
		used := newTable()
		for range 3000 {
			members := make([]string, random.IntN(5))
			for i := range members {
				members[i] = `"` + keys[random.IntN(len(keys))] + `":` + values[random.IntN(len(values))]
			}
			record := []byte("{" + strings.Join(members, ",") + "}")
			if got, want := fmt.Sprint(used.Rows(record)), fmt.Sprint(newTable().Rows(record)); got != want {
				t.Fatalf("%s with %+v is %s, want %s", record, how, got, want)
			}
		}
	}
}

// A new table expects no keys, and so matches nested objects in a pass of their own.
func TestNestedRowsDoNotDependOnEarlierRecords(t *testing.T) {
	columns, err := Parse("struct<a:struct<a:struct<a:int,b:string>,b:array<struct<a:int>>>,b:struct<a:double,b:string>>")
	if err != nil {
		t.Fatal(err)
	}
	random := rand.New(rand.NewPCG(1, 2))
	pick := func(from ...string) string { return from[random.IntN(len(from))] }
	var object func(depth int) string
	object = func(depth int) string {
		members := make([]string, random.IntN(4))
		for i := range members {
			value := pick(`1000`, `1000`, `null`, `null`, `"\u0032"`, `[]`, `[7]`, `{"a"}`)
			if random.IntN(3) >= depth {
				value = object(depth + 1)
			}
			members[i] = pick(`"a":`, `"a": `, `"b":`, `"b":`, `"A":`, `"c":`) + value
		}
		return "{" + strings.Join(members, ",") + "}"
	}
	for _, how := range []Reading{{}, {OpenX: true, LooseStringify: true}, {OpenX: true, CaseSensitive: true}} {
		used, err := NewTable(columns, how)
		if err != nil {
			t.Fatal(err)
		}
		for range 5000 {
			fresh, _ := NewTable(columns, how)
			record := []byte(object(0))
			got, values, gotErr := RowsWithin(used, record, maxValues)
			want, wantErr := fresh.Rows(record)
			if fmt.Sprint(got, values, gotErr) != fmt.Sprint(want, fresh.used, wantErr) {
				t.Fatalf("%s with %+v is %v (%d values, %v), want %v (%d values, %v)", record, how, got, values, gotErr, want, fresh.used, wantErr)
			}
		}
	}
}
