package copycommand

import (
	"testing"
)

func TestNamesAreQuoted(t *testing.T) {
	for _, c := range [][4]string{
		{"Clicks", "", "", `"clicks"`},
		{"public.clicks", "id, Text", "", `"public"."clicks" ("id", "text")`},
		{`"My ""own"".table"`, `"A,b",c`, "", `"My ""own"".table" ("A,b", "c")`},
		{`x; DROP TABLE y`, `a) FROM '/etc/passwd`, "", `"x; drop table y" ("a) from '/etc/passwd")`},
		{"t", "", "json 'auto' ; ", `"t" json 'auto'`},
		{"t", "", "delimiter ';';", `"t" delimiter ';'`},
		{"t", "", `delimiter '\\'`, `"t" delimiter '\\'`},
		{"t", "", "csv null as 'it''s' GZIP", `"t" csv null as 'it''s' GZIP`},
	} {
		got, err := Parse(c[0], c[1], c[2])
		if err != nil || got.Target()+got.Options() != c[3] {
			t.Errorf("%q: %v, %s, want %s", c[:3], err, got.Target()+got.Options(), c[3])
		}
	}
	for _, c := range [][3]string{
		{"", "", ""},
		{"a.b.c", "", ""},
		{`"a`, "", ""},
		{`"a"b`, "", ""},
		{`a"b`, "", ""},
		{"a.", "", ""},
		{"a\x00", "", ""},
		{"a", "b,,c", ""},
		{"a", "", "csv; DROP TABLE x"},
		{"a", "", "null 'x"},
		{"a", "", "null 'x;"},
		{"a", "", "csv; csv;"},
		{"a", "", "csv -- x"},
		{"a", "", "null 'x''"},
		{"a", "", "/* */"},
		{"a", "", `null '\''; DROP TABLE x --'`},
		{"a", "", `null 'x\'`},
		{"a", "", `null '\\\'`},
	} {
		if got, err := Parse(c[0], c[1], c[2]); err == nil {
			t.Errorf("%q is taken: %+v", c, got)
		}
	}
}

func TestRows(t *testing.T) {
	for _, c := range []struct{ options, record, want string }{
		{"csv", "1,a b,\"say \"\"hi\"\", he said\"\n", "1\ta b\tsay \"hi\", he said\n"},
		{"csv", "1,,\"\"", "1\t\\N\t\n"},
		{"csv", "1,\"two\nlines\"\r\n2,x", "1\ttwo\\nlines\n2\tx\n"},
		{"csv", `\.`, "\\\\.\n"},
		{"CSV DELIMITER AS ';' QUOTE ''''", "1;'a;b'", "1\ta;b\n"},
		{"csv", `1,"open`, ""},
		{"", `1|\N|a\|b`, "1\t\\N\ta\\\\\tb\n"},
		{"escape", `1|\N|a\|b`, "1\t\\N\ta|b\n"},
		{`delimiter '\t' null 'none' gzip`, "1\tnone", "1\t\\N\n"},
		{"csv", "\xff", ""},
		{"csv", "a\x00", ""},
		{"json 'auto'", `{"a":1.50,"b":"x\ty","C":3} {"b":{"k":[true]}}`, "1.50\tx\\ty\t3\n\\N\t{\"k\":[true]}\t\\N\n"},
		{"format as json 'auto ignorecase'", `{"A":null,"B":false,"c":""}`, "\\N\tfalse\t\n"},
		{"quote '%' csv", `1,%a,b%,"`, "1\ta,b\t\"\n"},
		{"csv", `1, "a,b" , c`, "1\ta,b\t c\n"},
		{"csv", "\ufeff1,2,3\r4,5,6\n\n\r\n", "1\t2\t3\n4\t5\t6\n"},
		{"csv", "\xff\xfe1\x00,\x00\xe9\x00", "1\té\n"},
		{"csv encoding as utf16be", "\x001\x00,\x00\xe9", "1\té\n"},
		{"csv encoding utf16", "1\x00", ""},
		{"csv encoding iso88591", "1,\xe9", "1\té\n"},
		{"csv acceptinvchars", "1,\xe9é\x00", "1\t?é?\n"},
		{"csv fillrecord", "1", "1\t\\N\t\\N\n"},
		{`csv null '\0'`, "1,\x00", "1\t\\N\n"},
		{`delimiter '\001'`, "1\x012", "1\t2\n"},
		{"removequotes escape", `'a|b'|"c\"d"|it's`, "a|b\tc\"d\tit's\n"},
		{"csv ignoreheader 1", "x,y,z\n1,2,3\n", "1\t2\t3\n"},
		{"csv ignoreheader as 2", "Title\nx,y,z\n1,2,3", "1\t2\t3\n"},
		{"csv ignoreheader 1", "1,2,3\n", "1\t2\t3\n"},
		{"json", `{"A":1,"a":2,"B":3}`, "2\t3\t\\N\n"},
		{"json 'auto'", "{\"a\":\"\xe9\"}", ""},
		{"json 'auto' acceptinvchars as '^'", "{\"a\":\"\xe9\"}", "^\t\\N\t\\N\n"},
		{"JSON 'auto' GZIP REGION 'us-west-2' MAXERROR AS 10 COMPUPDATE OFF STATUPDATE FALSE ROUNDEC;", `{"c":1}`, "\\N\t\\N\t1\n"},
		{"json 'auto'", `[1]`, ""},
		{"json 'auto'", `null`, ""},
		{"json 'auto'", ``, ""},
		{"json 'auto'", `{"a":1`, ""},
	} {
		command, err := Parse("t", "a,b,c", c.options)
		if err != nil {
			t.Fatal(err)
		}
		f, err := command.Format()
		if err != nil {
			t.Fatal(err)
		}
		got, err := command.Rows(nil, &f, []byte(c.record))
		if string(got) != c.want || (err != nil) != (c.want == "") {
			t.Errorf("%s: %q becomes %q, %v; want %q", c.options, c.record, got, err, c.want)
		}
	}
	for _, bad := range []string{
		"parquet", "delimiter 'ab'", "delimiter", "delimiter csv", "json 's3://b'", "json 's3://../k'", "json 'paths'", "csv quote ''", "null", "region", "'csv'",
		"ignoreheader", "ignoreheader x", "json 'auto' ignoreheader 1", "encoding ebcdic", "noload", `delimiter '\\000'`, `acceptinvchars '"'`,
		"timeformat 'YYYY-MM-DD HH:MM:SS'", "timeformat 'YYYY-MM-DD HH12:MI'", "dateformat 'MM/DD'", "dateformat 'YYYY-DDD'", "dateformat ''",
	} {
		command, err := Parse("t", "a", bad)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := command.Format(); err == nil {
			t.Errorf("%s is taken", bad)
		}
	}
}
