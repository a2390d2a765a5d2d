package catalog

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/stream"
)

var (
	home  = stream.Realm{Account: "000000000000", Region: "us-east-1"}
	other = stream.Realm{Account: "222222222222", Region: "us-east-1"}
)

// shelf is a Store as the metadata are one.
type shelf struct {
	mu     sync.Mutex
	all    map[string]Document
	refuse func(name string) error // a change; may be nil
}

func (s *shelf) SetDocument(_ context.Context, name string, version uint32, value []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.refuse != nil {
		if err := s.refuse(name); err != nil {
			return err
		}
	}
	if s.all[name].Version != version {
		return stream.Errorf(stream.CodeFenced, "another version")
	}
	if len(value) > 400<<10 {
		return stream.Errorf(stream.CodeInvalidArgument, "too large")
	}
	if delete(s.all, name); len(value) > 0 {
		s.all[name] = Document{name, version + 1, bytes.Clone(value)}
	}
	return nil
}

func (s *shelf) Document(_ context.Context, name string) (Document, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.all[name], nil
}

func (s *shelf) Documents(_ context.Context, prefix string) (all []Document, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for name, d := range s.all {
		if strings.HasPrefix(name, prefix) {
			all = append(all, d)
		}
	}
	slices.SortFunc(all, func(a, b Document) int { return strings.Compare(a.Name, b.Name) })
	return all, nil
}

func newCatalog() (*Catalog, *shelf) {
	s := &shelf{all: map[string]Document{}}
	id := 0
	return New(Config{Store: s, Now: func() time.Time { return time.UnixMilli(1000) }, NewID: func() string { id++; return "ID" + strconv.Itoa(id) }}), s
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func want(t *testing.T, err error, code stream.Code) {
	t.Helper()
	if err == nil || stream.CodeOf(err) != code {
		t.Errorf("%v, want %v", err, code)
	}
}

func clicks(columns ...Column) TableInput {
	return TableInput{Name: "Clicks", StorageDescriptor: &StorageDescriptor{Columns: columns, Location: "s3://lake/clicks/"}, PartitionKeys: []Column{{Name: "day", Type: "string"}}}
}

func TestTables(t *testing.T) {
	c, s := newCatalog()
	ctx := t.Context()
	want(t, c.CreateTable(ctx, home, "web", clicks()), stream.CodeNotFound)
	must(t, c.CreateDatabase(ctx, home, DatabaseInput{Name: "Web"}))
	want(t, c.CreateDatabase(ctx, home, DatabaseInput{Name: "web"}), stream.CodeInUse)
	must(t, c.CreateTable(ctx, home, "web", clicks(Column{Name: "a", Type: "int"})))
	want(t, c.CreateTable(ctx, home, "WEB", clicks()), stream.CodeInUse)
	want(t, c.UpdateTable(ctx, home, "web", clicks(), Update{Version: "1"}), stream.CodeFenced)
	want(t, c.UpdateTable(ctx, home, "web", clicks(Column{Name: "Day", Type: "int"}), Update{}), stream.CodeValidation)
	must(t, c.UpdateTable(ctx, home, "web", clicks(Column{Name: "b", Type: "int"}), Update{Version: "0"}))
	must(t, c.UpdateTable(ctx, home, "web", clicks(Column{Name: "c", Type: "int"}), Update{Forget: true}))
	for version, column := range map[string]string{"": "c", Latest: "c", "2": "c", "0": "a"} {
		if got, err := c.Columns(ctx, home, "WEB", "clicks", version); err != nil || len(got) != 1 || got[0].Name != column {
			t.Errorf("version %q: %v, %v", version, got, err)
		}
	}
	_, err := c.Columns(ctx, home, "web", "clicks", "1")
	want(t, err, stream.CodeNotFound)
	_, err = c.Columns(ctx, other, "web", "clicks", "")
	want(t, err, stream.CodeNotFound)
	if all, err := c.Tables(ctx, home, "web"); err != nil || len(all) != 1 || all[0].Name != "clicks" || all[0].VersionId != "2" {
		t.Errorf("%+v, %v", all, err)
	}
	must(t, c.DeleteDatabase(ctx, home, "web"))
	if len(s.all) != 0 {
		t.Errorf("left: %v", s.all)
	}
}

// What has been forgotten is old: a table always fits into its document.
func TestVersionsAreBounded(t *testing.T) {
	c, _ := newCatalog()
	ctx := t.Context()
	must(t, c.CreateDatabase(ctx, home, DatabaseInput{Name: "web"}))
	must(t, c.CreateTable(ctx, home, "web", clicks()))
	for range 2 * maxVersions {
		must(t, c.UpdateTable(ctx, home, "web", clicks(), Update{}))
	}
	all, err := c.Versions(ctx, home, "web", "clicks")
	if err != nil || len(all) != maxVersions || all[0].VersionId != "200" {
		t.Errorf("%d versions, %v", len(all), err)
	}
	large := clicks(Column{Name: "a", Type: "int", Comment: strings.Repeat("x", 120<<10)})
	for range 5 {
		must(t, c.UpdateTable(ctx, home, "web", large, Update{}))
	}
	if all, err = c.Versions(ctx, home, "web", "clicks"); err != nil || len(all) != 2 || all[0].VersionId != "205" {
		t.Errorf("%d versions, %v", len(all), err)
	}
}

func TestPartitions(t *testing.T) {
	c, s := newCatalog()
	ctx := t.Context()
	must(t, c.CreateDatabase(ctx, home, DatabaseInput{Name: "web"}))
	must(t, c.CreateTable(ctx, home, "web", clicks(Column{Name: "a", Type: "int"})))
	want(t, c.AddPartition(ctx, home, "web", "gone", []string{"1"}, ""), stream.CodeNotFound)
	want(t, c.AddPartition(ctx, home, "web", "clicks", []string{"1", "2"}, ""), stream.CodeValidation)

	// Many nodes say at once what they write.
	var wg sync.WaitGroup
	for node := range 4 {
		wg.Go(func() {
			for day := range 100 {
				if err := c.AddPartition(ctx, home, "web", "clicks", []string{fmt.Sprintf("%03d", day)}, "s3://lake/"+strconv.Itoa(node)); err != nil {
					t.Error(err)
				}
			}
		})
	}
	wg.Wait()
	if n := len(s.all); n > 2+pages {
		t.Errorf("%d documents", n)
	}
	failed, err := c.CreatePartitions(ctx, home, "web", "clicks", []Partition{{Values: []string{"001"}}, {Values: []string{"x/y%"}}, {Values: []string{"x/y%"}}})
	must(t, err)
	want(t, failed[0], stream.CodeInUse)
	must(t, failed[1])
	want(t, failed[2], stream.CodeInUse)
	all, _, err := c.Partitions(ctx, home, "web", "clicks")
	must(t, err)
	if len(all) != 101 || all[3].Values[0] != "003" || !strings.HasPrefix(all[3].StorageDescriptor.Location, "s3://lake/") || len(all[3].StorageDescriptor.Columns) != 1 {
		t.Errorf("%d partitions, the fourth %+v", len(all), all[3])
	}

	must(t, c.DeletePartition(ctx, home, "web", "clicks", []string{"003"}))
	want(t, c.DeletePartition(ctx, home, "web", "clicks", []string{"003"}), stream.CodeNotFound)
	if all, _, err := c.Partitions(ctx, home, "web", "clicks"); err != nil || len(all) != 100 || all[3].Values[0] != "004" {
		t.Errorf("%d partitions are left, %v", len(all), err)
	}

	changed := clicks()
	changed.PartitionKeys[0].Name = "month"
	want(t, c.UpdateTable(ctx, home, "web", changed, Update{}), stream.CodeInvalidArgument)

	// A deletion that breaks off leaves partitions that nobody sees, and the next removes them.
	s.refuse = func(name string) error {
		if strings.HasPrefix(name, "catalog/partitions/") {
			return errors.New("broken")
		}
		return nil
	}
	if err := c.DeleteTable(ctx, home, "web", "clicks"); err == nil {
		t.Error("it did not break off")
	}
	s.refuse = nil
	must(t, c.CreateTable(ctx, home, "web", clicks()))
	if all, _, err := c.Partitions(ctx, home, "web", "clicks"); err != nil || len(all) != 0 {
		t.Errorf("a new table has %d partitions, %v", len(all), err)
	}
	must(t, c.DeleteTable(ctx, home, "web", "clicks"))
	want(t, c.DeleteTable(ctx, home, "web", "clicks"), stream.CodeNotFound)
	if len(s.all) != 1 {
		t.Errorf("%d documents are left", len(s.all))
	}
}

// A store that wants fewer changes a second is asked again.
func TestRate(t *testing.T) {
	c, s := newCatalog()
	refusals := 2
	s.refuse = func(string) error {
		if refusals--; refusals >= 0 {
			return stream.Errorf(stream.CodeOverloaded, "too many changes a second")
		}
		return nil
	}
	must(t, c.CreateDatabase(t.Context(), home, DatabaseInput{Name: "web"}))
}

// One that has no room is not.
func TestNoRoom(t *testing.T) {
	c, s := newCatalog()
	asked := 0
	s.refuse = func(string) error {
		asked++
		return stream.Errorf(stream.CodeLimitExceeded, "no room")
	}
	want(t, c.CreateDatabase(t.Context(), home, DatabaseInput{Name: "web"}), stream.CodeLimitExceeded)
	if asked != 1 {
		t.Errorf("it is asked %d times", asked)
	}
}

func TestLaterFormat(t *testing.T) {
	c, s := newCatalog()
	name := place(databases, home, "web")
	must(t, s.SetDocument(t.Context(), name, 0, []byte(`{"Format": 2}`)))
	want(t, c.CreateDatabase(t.Context(), home, DatabaseInput{Name: "web"}), stream.CodeUnavailable)
}

// Where a partition lies must never change.
func TestPage(t *testing.T) {
	if got := new(PartitionSet).pageOf([]string{"2026", "12"}); got != "10" {
		t.Errorf("page %s", got)
	}
}

func TestFilter(t *testing.T) {
	keys := []Column{{Name: "year", Type: "int"}, {Name: "Day", Type: "string"}}
	values := []string{"2026", "09"}
	for expression, want := range map[string]bool{
		"":                                      true,
		"((year in (1,2026)))":                  true,
		"day NOT IN ('it''s', '09')":            false,
		"year = 2026 OR year = 1 AND day = '1'": true,
		"NOT year = 1 AND day = '1'":            false,
		"year BETWEEN 3 AND 2026 AND day LIKE '_9%'": true,
		"day LIKE '.9'":                        false,
		`"day" IS NOT NULL`:                    true,
		"year <> '__HIVE_DEFAULT_PARTITION__'": true,
		"year = 2026":                          true,
		"year='02026'":                         true,
		"year > 999 and year < 10000":          true,
		"day = 9":                              false,
		"day = '09' AND year != 2026":          false,
		"(`day`>='08') AND (day<='10')":        true,
		"((day <> '09') AND year = 200)":       false,
		`day = "09"`:                           true,
	} {
		f, err := ParseFilter(expression, keys)
		if err != nil || f(values) != want {
			t.Errorf("%s: %v", expression, err)
		}
	}
	for expression, words := range map[string]string{
		"year IN ()":              `")"`,
		"year BETWEEN 1 OR 2":     `"OR"`,
		"year = 2026 AND":         "end of expression",
		"month = 1":               "not a partition key",
		"year = 'x'":              "not a number",
		"year = '1":               "not closed",
		"(year = 1":               "end of expression",
		"year = 1)":               `")"`,
		"day IS 1":                `"1"`,
		"year = day":              `"day"`,
		"year ! 1":                `"!"`,
		"year NOT = 1":            `"="`,
		"day = '1' AND ) year =1": `")"`,
		strings.Repeat("(", 2000): `"("`,
	} {
		if _, err := ParseFilter(expression, keys); err == nil || !strings.Contains(err.Error(), words) {
			t.Errorf("%.50s: %v, want %s", expression, err, words)
		}
	}
}

func FuzzParseFilter(f *testing.F) {
	f.Add("NOT (a IN (1, 2) OR `b` LIKE 'x''%') AND a BETWEEN 1 AND 2 OR b IS NULL", "1")
	f.Fuzz(func(t *testing.T, expression, value string) {
		keys, values := []Column{{Name: "a", Type: "int"}, {Name: "b"}}, []string{value, value}
		filter, err := ParseFilter(expression, keys)
		negation, failed := ParseFilter("NOT ("+expression+" )", keys)
		if err == nil && failed == nil && filter(values) && negation(values) {
			t.Errorf("%q and its negation both hold for %q", expression, value)
		}
	})
}

func TestParseColumns(t *testing.T) {
	want := []Column{{"id", "bigint", ""}, {"a b", "struct<x:int,y:array<string>>", "two, or more"}, {"price", "decimal(10,2)", ""}}
	for _, text := range []string{
		"id bigint\n`a b` struct<x: int, y: array<string>> comment 'two, or more'\nprice DECIMAL(10, 2)\n",
		"(\n  id bigint, -- of the order\n  `a b` struct<x:int,\n    y:array<string>> COMMENT 'two, or more',\n  price decimal(10,2)\n)",
		`[{"Name": "id", "Type": "bigint"}, {"name": "a b", "type": "struct<x:int,y:array<string>>", "comment": "two, or more"}, {"Name": "price", "Type": "decimal(10,2)"}]`,
		`{"columns": [{"Name": "id", "Type": "bigint"}, {"name": "a b", "type": "struct<x:int,y:array<string>>", "comment": "two, or more"}, {"Name": "price", "Type": "decimal(10,2)"}]}`,
	} {
		if got, err := ParseColumns(text); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s\n%q, %v", text, got, err)
		}
	}
	for _, text := range []string{"", "()", "id", "id array<int", "id int>", "[]", "[1]", `{"Columns": [{"Name": "x"}]}`, "`a int", "a int comment 'x"} {
		if got, err := ParseColumns(text); err == nil {
			t.Errorf("%s: %q", text, got)
		}
	}
}

// Spark and other readers of the Glue API ignore projection, so a table that has partitions must get all.
func TestAddPartitionWithProjection(t *testing.T) {
	c, _ := newCatalog()
	ctx := t.Context()
	must(t, c.CreateDatabase(ctx, home, DatabaseInput{Name: "web"}))
	must(t, c.CreateTable(ctx, home, "web", TableInput{
		Name: "clicks", PartitionKeys: []Column{{Name: "day", Type: "int"}}, Parameters: map[string]string{"Projection.Enabled": "TRUE"},
	}))
	add := func(day string, want int) {
		t.Helper()
		must(t, c.AddPartition(ctx, home, "web", "clicks", []string{day}, "s3://lake/day="+day))
		if all, _, err := c.Partitions(ctx, home, "web", "clicks"); err != nil || len(all) != want {
			t.Fatalf("after day %s: %d partitions, %v; want %d", day, len(all), err, want)
		}
	}
	add("1", 0)
	failed, err := c.CreatePartitions(ctx, home, "web", "clicks", []Partition{{Values: []string{"1"}}})
	must(t, errors.Join(append(failed, err)...))
	add("2", 2)
	for _, day := range []string{"1", "2"} {
		must(t, c.DeletePartition(ctx, home, "web", "clicks", []string{day}))
	}
	add("3", 0)
}
