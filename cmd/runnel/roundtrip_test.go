//go:build integration

package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// rowsBeyondSample is more records than a command samples from a stream.
const rowsBeyondSample = 1100

// TestRoundTrip checks that each way to query a table with an inferred schema returns the values that
// were written, or an error that says where the problem is.
func TestRoundTrip(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("duckdb"); err != nil {
		testenv.Missing(t, "duckdb", "put DuckDB on PATH")
	}
	n := startDev(t, t.TempDir(), "--quotas", "off")
	u := newAWSUser(t, n, "")
	u.putS3("/lake", "")
	tables := generateTables(testenv.Rand(t), testenv.Size(16, 160), rowsBeyondSample)
	for _, g := range tables {
		u.putTable(g)
	}
	leg := func(name string, tables []generatedTable, read func(awsUser, generatedTable) reading) {
		t.Run(name, func(t *testing.T) {
			u, whole := u, 0
			u.t = t
			for _, g := range tables {
				if read(u, g).check(t, g) {
					whole++
				}
			}
			if t.Logf("%d of %d tables were read whole", whole, len(tables)); 2*whole <= len(tables) {
				t.Error("most tables must be read whole")
			}
		})
	}
	query := func(u awsUser, g generatedTable, args ...string) outcome {
		var list []string
		for i, name := range g.queryNames() {
			if args[0] == "query" && name == "T" {
				name = "t_2" // the column of a key that differs from another only in case
			}
			term := `"` + name + `"`
			if args[0] == "query" && g.format == "json" && isNested(g.rows[0][i]) {
				term = "to_json(" + term + ")" // the text form of a struct or an array is ambiguous
			}
			list = append(list, fmt.Sprintf(`%s AS "c%d"`, term, i))
		}
		sql := "SELECT " + strings.Join(list, ", ") + " FROM " + g.name
		return call(u.t, "", append(args, "--endpoint", n.addr, "--output", "json", sql)...)
	}

	leg("crawl", tables, func(u awsUser, g generatedTable) reading {
		warnings := u.crawlTable(g)
		o := query(u, g, "query")
		o.err += warnings
		return reading{o, g.name + `/part\d`}
	})
	// "query --stream" has columns only for JSON records.
	documents := slices.DeleteFunc(slices.Clone(tables), func(g generatedTable) bool { return g.format != "json" })
	leg("stream", documents, func(u awsUser, g generatedTable) reading {
		return reading{query(u, g, "query", "--stream", g.name), g.name + "|record"}
	})
	leg("sql", tables, func(u awsUser, g generatedTable) reading {
		return reading{query(u, g, "sql", "--no-follow"), "rejected: .*column .*; in .|The columns of " + g.name} // a note names the stream too, but excuses no row
	})
}

func (u awsUser) callJSON(service, target string, request, response any) {
	u.t.Helper()
	body, err := json.Marshal(request)
	if err == nil {
		err = json.Unmarshal(u.send(service, http.MethodPost, "/", string(body), "Content-Type", "application/x-amz-json-1.1", "X-Amz-Target", target), response)
	}
	if err != nil {
		u.t.Fatal(err)
	}
}

// putTable creates a stream with a record for each line.
func (u awsUser) putTable(g generatedTable) {
	u.t.Helper()
	u.expect("stream create "+g.name+" --shards 1", cli.ExitOK)
	for lines := range slices.Chunk(g.lines(g.rows), 500) {
		var records []map[string]any
		for _, line := range lines {
			records = append(records, map[string]any{"PartitionKey": "k", "Data": []byte(line)})
		}
		var result struct{ FailedRecordCount int }
		if u.callJSON("kinesis", "Kinesis_20131202.PutRecords", map[string]any{"StreamName": g.name, "Records": records}, &result); result.FailedRecordCount > 0 {
			u.t.Fatalf("%d records of %s were not stored", result.FailedRecordCount, g.name)
		}
	}
}

// crawlTable crawls a file, adds the late rows as a second file, and returns the crawl's warnings.
func (u awsUser) crawlTable(g generatedTable) string {
	u.t.Helper()
	u.putS3("/lake/"+g.name+"/part1", strings.Join(g.lines(g.rows[:g.sampled]), ""))
	name := map[string]any{"Name": g.name}
	var got struct {
		Crawler struct {
			State     string
			LastCrawl struct{ Status, ErrorMessage string }
		}
	}
	u.callJSON("glue", "AWSGlue.CreateCrawler", map[string]any{
		"Name": g.name, "Role": "unused", "DatabaseName": "default",
		"Targets": map[string]any{"S3Targets": []any{map[string]any{"Path": "s3://lake/" + g.name + "/"}}},
	}, &got)
	crawl := func() {
		u.callJSON("glue", "AWSGlue.StartCrawler", name, &got)
		testenv.Eventually(u.t, "the crawl of "+g.name+" ends", func() bool {
			u.callJSON("glue", "AWSGlue.GetCrawler", name, &got)
			return got.Crawler.State == "READY" && got.Crawler.LastCrawl.Status != ""
		})
	}
	crawl()
	if late := g.rows[g.sampled:]; len(late) > 0 {
		u.putS3("/lake/"+g.name+"/part2", strings.Join(g.lines(late), ""))
		// As in Athena, a JSON key becomes a column or a field only when a crawl has seen it.
		if g.format == "json" && (slices.Contains(g.columns, "coupon") || slices.Contains(g.columns, "device")) {
			crawl()
		}
	}
	return got.Crawler.LastCrawl.ErrorMessage
}

// reading is the outcome of a query for all columns of a table.
type reading struct {
	outcome
	place string // a pattern for the file, stream or record that an error must name
}

// check fails the test for a wrong or surplus row, and for a missing row without an error that names its
// place and a column. It reports whether all rows were returned.
func (r reading) check(t *testing.T, g generatedTable) (whole bool) {
	t.Helper()
	fail := func(format string, args ...any) bool {
		t.Helper()
		t.Errorf("%s (%s, columns %v): %s\nexit code %d: %.600s\nthe table begins:\n%s",
			g.name, g.format, g.columns, fmt.Sprintf(format, args...), r.code, r.err, strings.Join(g.lines(g.rows[:3]), ""))
		return false
	}
	missing := map[string][]any{}
	for _, row := range g.rows {
		missing[cellText(row[0])] = row
	}
	for line := range strings.Lines(r.out) {
		decoded, err := decodeExactly(line)
		got, _ := decoded.(map[string]any)
		id := cellText(got["c0"])
		row := missing[id]
		if err != nil || row == nil {
			return fail("this row is repeated or was not written: %s", line)
		}
		delete(missing, id)
		for i, cell := range row {
			if read := got[fmt.Sprint("c", i)]; !sameCell(cell, read, g.format != "json") {
				return fail("row %s, column %s: wrote %#v, read %#v", id, g.columns[i], cell, read)
			}
		}
	}
	if len(missing) == 0 && r.code == cli.ExitOK {
		return true
	}
	for _, row := range g.rows[:g.sampled] {
		if id := cellText(row[0]); missing[id] != nil && r.code == cli.ExitOK {
			return fail("the query succeeded without row %s, which fits the sample", id)
		}
	}
	column := regexp.MustCompile(`(?i)(column|key|field|member)s?\W+(` + strings.Join(g.queryNames(), "|") + `)\b`)
	if !column.MatchString(r.err) || !regexp.MustCompile(r.place).MatchString(r.err) {
		return fail("%d of %d rows are missing, and no error names both a column and %s", len(missing), len(g.rows), r.place)
	}
	t.Logf("%s was rejected: %.300s", g.name, r.err)
	return false
}
