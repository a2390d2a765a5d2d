//go:build integration

package executor

import (
	"strings"
	"testing"
)

func TestWarnsOfKeysThatAthenaFindsDifferently(t *testing.T) {
	const lookup, bare = "may find a key in s3://lake/t/b that", "keep their letter case"
	f := withDuckDB(t)
	f.put("t/a", `{"d":{"userId":1},"m":{"userId":1},"s":"{\"id\":1}"}`)
	f.put("t/b", `{"d":{"URL":1,"Url":2},"m":{"KEY":1,"Key":2},"s":"{\"inString\":1}"}`)
	for _, c := range [][2]string{
		{"CREATE EXTERNAL TABLE t (d string, m map<string,int>, s string) ROW FORMAT SERDE 'org.openx.data.jsonserde.JsonSerDe' LOCATION 's3://lake/t'"},
		{"CREATE VIEW v AS SELECT s FROM t"},
		{"SELECT json_extract_scalar(d, '$.userid'), m['userid'], json_extract(s, '$.id'), json_extract(s, '$.inString'), json_extract(d, '$.URL') FROM t"},
		{"SELECT json_extract_scalar(d, '$.url') FROM t", lookup},
		{"SELECT m['key'] FROM t", lookup},
		{"SELECT count(*) FROM v WHERE json_extract_scalar(s, '$.instring') IS NULL", lookup},
		{"SELECT upper(lower(k)), count(*) FROM t, UNNEST(m) u(k, v) WHERE k <> 'userid' GROUP BY 1"},
		{"SELECT substr(k, 1, 5) FROM t, UNNEST(m) u(k, v)", bare},
		{"SELECT v FROM t, UNNEST(m) u(k, v) WHERE k IN (SELECT 'userid')", bare},
		{"SELECT v FROM t CROSS JOIN UNNEST(m) u(k, v) JOIN (SELECT lower(s) AS name FROM t) ON k = name", bare},
	} {
		out, stats := f.print(t.Context(), f.request(c[0]))
		if strings.Contains(out, "error:") || !strings.Contains(stats.Warning, c[1]) || c[1] == "" && strings.Contains(stats.Warning, "Athena") {
			t.Errorf("%s: got %s with the warning %q", c[0], out, stats.Warning)
		}
	}
}

// The first two calls on a column are compiled on their own, and later ones share a prepared copy.
func TestSharedJSONCallsGiveTheSameValues(t *testing.T) {
	f := withDuckDB(t)
	const documents = `(VALUES '{"a":1.50,"b":{"c":1e7}}', '{"b":1,"a":1,"a":"x\u00e9","b":{"c":1,"c":-0.00001}}', '{"a":1e999,"b":[{"c":true}]}', '{"a":null}',
		'{"a":123456789012345678901234567890,"b":{"c":-0}}', '{"a":1,}', '[1.50,[1e7,0.10],null,{"a":1.0E-5},true]', '[1e2,[2],[3', '[-0,{"b":"😀"}] x', '[]', '7.0', 'invalid', NULL) t(s)`
	for _, calls := range []string{
		"try(json_extract_scalar(json_parse($s), '$.a')), try(json_extract_scalar(json_parse($s), '$.b.c')), try(json_extract_scalar(json_parse($s), '$[0]'))",
		"json_array_get($s, 0), json_array_get($s, 1), json_array_get($s, 2), json_array_get($s, -1), json_array_get($s, -2)",
		"json_value($s, 'lax $.a'), json_value($s, 'lax $.b.c'), json_value($s, 'lax $[0]'), json_value($s, 'strict $[1]' DEFAULT 'e' ON ERROR)",
	} {
		var results []string
		for _, operand := range []string{"(s || '')", "s"} {
			out, _ := f.print(t.Context(), f.request("SELECT json_size(s, '$.x'), json_size(s, '$.y'), "+strings.ReplaceAll(calls, "$s", operand)+" FROM "+documents))
			results = append(results, out)
		}
		if strings.Contains(results[0], "error:") || results[0] != results[1] {
			t.Errorf("%s:\non their own: %s\nshared: %s", calls, results[0], results[1])
		}
	}
	for call, want := range map[string]string{
		`json_extract_scalar(json_parse(s), '$.a') FROM (VALUES '{"a":1,}')`:            "not valid JSON",
		`try(json_extract_scalar(json_parse(s), '$.a')) FROM (VALUES '{"a":"\ud800"}')`: "unpaired surrogate",
		`json_array_get(s, 0) FROM (VALUES '["a"]')`:                                    "of a string",
		`json_array_get(s, 0) FROM (VALUES '[{"a":1,"a":2}]')`:                          "repeated key",
	} {
		if out, _ := f.print(t.Context(), f.request("SELECT if(s = '', json_size(s, '$.x') + json_size(s, '$.y')), "+call+" t(s)")); !strings.Contains(out, want) {
			t.Errorf("%s: got %s", call, out)
		}
	}
}

func TestWarnsOfReturnedKeysWithCapitals(t *testing.T) {
	const (
		columns = " (id int, s string, m map<string,string>, r struct<inner_map:map<string,int>,docs:array<string>>) ROW FORMAT SERDE "
		openX   = "'org.openx.data.jsonserde.JsonSerDe'"
	)
	f := withDuckDB(t)
	f.put("t/a", `{"ID":1,"s":{"a":"B","c":"{\"inString\":1}"},"m":{"a":"B, C","d":"E=F"},"r":{"Inner_Map":{"a":1},"Docs":[{"a":"B"}]}}
{"id":2,"s":"Said \"Hello\": {A=1}","m":{}}
{"id":3,"s":{ "x" : { "a" : 1, "aB" : 1.10 } },"m":{"a":"b","userId":"c"},"r":{"inner_map":{"É":1},"docs":[{"aB":1}]}}`)
	for _, sql := range []string{
		"CREATE EXTERNAL TABLE t" + columns + openX + " LOCATION 's3://lake/t'",
		"CREATE EXTERNAL TABLE exact" + columns + openX + " WITH SERDEPROPERTIES ('case.insensitive'='false') LOCATION 's3://lake/t'",
		"CREATE VIEW v AS SELECT s AS doc FROM t",
	} {
		f.expect(t, f.request(sql), "")
	}
	for sql, column := range map[string]string{
		"SELECT id, s FROM t":                       "s",
		"SELECT m FROM t":                           "m",
		"SELECT r FROM t":                           "r",
		"SELECT r.inner_map FROM t":                 "inner_map",
		"SELECT r.docs FROM t":                      "docs",
		"SELECT * FROM v":                           "doc",
		"SELECT json_extract(s, '$.x') AS x FROM t": "x",
		"SELECT CAST(m AS json) AS j FROM t":        "j",
		"SELECT array_agg(m) AS a FROM t":           "a",

		"SELECT * FROM t WHERE id < 3":                        "",
		"SELECT id, m['userid'], length(s), lower(s) FROM t":  "",
		"SELECT transform_keys(m, (k, v) -> lower(k)) FROM t": "",
		"SELECT json_extract_scalar(s, '$.c') FROM t":         "",
		"SELECT s, m FROM exact":                              "",
		`SELECT '{"aB":1}', map(ARRAY['A'], ARRAY[1]) FROM t`: "",
	} {
		for _, athenaText := range []bool{false, true} {
			req, sent := f.request(sql), ""
			req.AthenaText, req.Warn = athenaText, func(text string) { sent = text }
			out, stats := f.print(t.Context(), req)
			reported := strings.Count(stats.Warning, `The column "`+column+`" has keys with capitals`) == 1
			if strings.Contains(out, "error:") || sent != stats.Warning || column != "" && !reported || column == "" && strings.Contains(sent, "Athena") {
				t.Errorf("%s: got %s with the warnings %q and %q", sql, out, sent, stats.Warning)
			}
		}
	}
}
