package catalog

import (
	"slices"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/internal/lake/hive"
)

func TestColumnTypes(t *testing.T) {
	for want, spellings := range map[string][]string{
		"bigint":        {"BIGINT NOT NULL", "int8 primary key", "long null", "int(11) unsigned", "bigserial unique", "bigint default null comment 'x' not null"},
		"int":           {"integer", "INT(11)"},
		"string":        {"text", "varchar", "VARCHAR(MAX)", "character varying", "uuid", "jsonb"},
		"varchar(10)":   {"varchar (10)", "character varying(10)", "nvarchar(10)"},
		"char(2)":       {"character(2)"},
		"decimal(5,2)":  {"numeric(5, 2)", "NUMBER(5,2)"},
		"decimal":       {"decimal"},
		"double":        {"double precision", "float8", "float(53)"},
		"float":         {"real"},
		"boolean":       {"bool"},
		"binary":        {"bytea", "varbinary(16)"},
		"timestamp":     {"timestamptz", "timestamp(3) with time zone not null", "TIMESTAMP WITHOUT TIME ZONE", "datetime"},
		"array<string>": {"text[]", "array(varchar)", "ARRAY <\n string not null >"},

		"map<string,array<int>>":          {"map(text, integer[])"},
		"uniontype<int,string>":           {"uniontype<int, text>"},
		"struct<userId:int,`a b`:string>": {"struct<userId: integer, `a b`: text comment 'it, too'>", `row(userId int, "a b" varchar)`},
	} {
		for _, spelling := range spellings {
			json := `[{"Name": "c", "Type": "` + strings.NewReplacer(`"`, `\"`, "\n", `\n`).Replace(spelling) + `"}]`
			for _, text := range []string{"c " + spelling, json} {
				if got, err := ParseColumns(text); err != nil || len(got) != 1 || got[0].Type != want {
					t.Errorf("%s: got %q, %v; want %s", text, got, err, want)
				}
			}
		}
	}
}

func TestColumnLists(t *testing.T) {
	want := []Column{{Name: "id", Type: "bigint"}, {Name: "comment", Type: "string", Comment: "it's -- here"}}
	for _, text := range []string{
		"id\tbigint\r\n\r\ncomment\tstring\tCOMMENT\t'it''s -- here'\r\n",
		"# orders\nid: bigint /* a, b */\ncomment:string comment \"it's -- here\"",
		"id:bigint,comment string comment 'it\\'s -- here',;",
		"-- orders\nCREATE EXTERNAL TABLE IF NOT EXISTS shop.orders (\n  \"id\" bigint NOT NULL,\n  `comment` text COMMENT 'it''s -- here',\n  PRIMARY KEY (id)\n);\n",
	} {
		if got, err := ParseColumns(text); err != nil || !slices.Equal(got, want) {
			t.Errorf("%q: got %q, %v", text, got, err)
		}
	}
	if got, err := ParseColumns("aws:region string\nprice(usd) double"); err != nil || got[0].Name != "aws:region" || got[1].Name != "price(usd)" {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestColumnErrors(t *testing.T) {
	for text, want := range map[string]string{
		"\na int\nid bigitn":                          `line 3: column "id": unknown type "bigitn"`,
		"s struct<a:array<strng>>":                    `field "a": unknown type "strng"`,
		`[{"Name": "id", "Type": "bigitn"}]`:          `column "id": unknown type "bigitn"`,
		`[{"Name": "id", "Type": "int int"}]`:         "the end of the type",
		"[\n{\"Name\": \"id\",}]":                     "line 2",
		"first name string":                           "backquotes",
		"a int b int":                                 `found "b int"`,
		"a\nb int":                                    `line 1: column "a": expected a type`,
		"n numeric":                                   "needs a precision",
		"n decimal(39,2)":                             "from 1 to 38",
		"n int default 5":                             "DEFAULT is not supported",
		"m map<array<int>,int>":                       "simple type for its keys",
		"s struct<a:int,A:int>":                       "twice",
		"create table t (a int) partitioned by (b x)": "nothing after the list",
		"a " + strings.Repeat("array<", 100_000):      "deeper than 32",
	} {
		if got, err := ParseColumns(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.50q: got %q, %v; want an error with %s", text, got, err, want)
		}
	}
}

// Conversion understands every type that ParseColumns returns, and parsing it again changes nothing.
func FuzzParseColumns(f *testing.F) {
	f.Add("create table t (a numeric(5,2)[] not null, `b c` row(\"x`y\" map<text,int>, z char(1) comment 'z'));")
	f.Add(`{"Columns": [{"Name": "a", "Type": "struct<a.b:int8>"}]}`)
	f.Fuzz(func(t *testing.T, text string) {
		columns, _ := ParseColumns(text)
		for _, c := range columns {
			if _, err := hive.Parse(c.Type); err != nil && !strings.Contains(c.Type, "uniontype<") {
				t.Error(err)
			}
			if again, err := ParseColumns("c " + c.Type); err != nil || again[0].Type != c.Type {
				t.Errorf("%s becomes %q, %v", c.Type, again, err)
			}
		}
	})
}
