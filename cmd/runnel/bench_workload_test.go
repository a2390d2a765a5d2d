package main

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/runnel-io/runnel/bench/figures"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
)

// storedRecords returns the records in a stream's first shard, each as KEY=DATA.
func storedRecords(t *testing.T, addr, name string) (all []string) {
	t.Helper()
	c, err := client.New(addr)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	iterator, err := c.Iterator(t.Context(), name, "shardId-000000000000", client.Horizon())
	if err != nil {
		t.Fatal(err)
	}
	page, _, err := c.Read(t.Context(), iterator, 0)
	if err != nil {
		t.Fatal(err)
	}
	for r := range page.Records() {
		all = append(all, r.PartitionKey+"="+string(r.Data))
	}
	return all
}

func workloadFile(t *testing.T, name, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// savedOnWindows returns text as UTF-16 with a byte-order mark and CRLF, compressed with gzip.
func savedOnWindows(t *testing.T, text string) string {
	t.Helper()
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	for _, unit := range utf16.Encode([]rune("\ufeff" + strings.ReplaceAll(text, "\n", "\r\n"))) {
		_, _ = w.Write([]byte{byte(unit), byte(unit >> 8)}) // Close reports the error
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return packed.String()
}

func TestBenchWorkloads(t *testing.T) {
	t.Parallel()
	dev := startDev(t, filepath.Join(t.TempDir(), "data"), "--quotas", "off")
	report := filepath.Join(t.TempDir(), "report.json")
	// firstBatch runs a load of one caller into a new stream, and returns the first four records.
	firstBatch := func(name string, flags ...string) []string {
		must(t, "", "stream", "create", name, "--shards", "1")
		benchUntilBusy(t, report, "produce", append(flags, "--stream", name, "--callers", "1", "--batch", "4", "--rate", "4")...)
		return storedRecords(t, dev.addr, name)[:4]
	}

	for file, c := range map[string]struct{ content, flags string }{
		"array.json.gz": {savedOnWindows(t, "[\n {\"u\": {\"id\": \"ü\"}},\n {\n  \"u\": {\"id\": 2}\n }\n]\n"), "--key-field u.id"},
		"rows.csv":      {"name,note\na,\"two\nlines\"\n\nb,c\n", "--partition-key {{k}}\" --skip-records 1"},
		"bad.jsonl":     {"{\"id\":1}\n{}\n{\"id\":3}", "--key-field id --skip-bad"},
	} {
		path, flags := workloadFile(t, file, c.content), strings.Fields(c.flags)
		must(t, "", "stream", "create", "put-"+file, "--shards", "1")
		must(t, "", append([]string{"put", "put-" + file, path}, flags...)...)
		want := storedRecords(t, dev.addr, "put-"+file)
		if got := firstBatch(file, append(flags, "--samples", path)...); len(want) != 2 || !slices.Equal(got, slices.Repeat(want, 2)) {
			t.Errorf("%s: bench stored %q, and put %q", file, got, want)
		}
	}

	template := workloadFile(t, "order.json.gz", savedOnWindows(t, "{\n  \"n\": {{counter}},\n  \"user\": \"{{key}}\"\n}\n"))
	if got := firstBatch("template", "--template", template, "--key-template", "ü{{counter 0}}"); got[3] != `ü3={"n": 4,"user": "ü3"}` {
		t.Errorf("the template gave %q", got)
	}

	if got := firstBatch("text", "--template", workloadFile(t, "t.txt", " a\n{{counter}} \n \n"), "--partition-key", "k"); got[0] != "k= a\n1 " {
		t.Errorf("a template with a blank last line gave %q", got)
	}

	// These are set for runnel put, and must not change a load without samples.
	setenv(t, "RUNNEL_PARTITION_KEY", "for-put")
	setenv(t, "RUNNEL_FORMAT", "csv")
	key, event, _ := strings.Cut(firstBatch("events", "--events", "--keys", "hot:1")[0], "=")
	if key != "hot" || !json.Valid([]byte(event)) {
		t.Errorf("key %s has the event %s", key, event)
	}
}

// The load finds its objects through the S3 API, and leaves nothing behind.
func TestBenchDelivery(t *testing.T) {
	t.Parallel()
	dev := startDev(t, filepath.Join(t.TempDir(), "data"), "--quotas", "off")
	out := benchUntilBusy(t, filepath.Join(t.TempDir(), "report.json"), "delivery",
		"--http", dev.aws, "--events", "--rate", "200", "--buffer-for", "0s", "--compression", "zstd", "--output", "json")
	r, err := figures.Read(strings.NewReader(out))
	if err != nil || r.Read.Records == 0 || r.Read.Records != r.Put.Records || r.Read.Latency.Count() != r.Put.Records {
		t.Errorf("%v:\n%s", err, out)
	}
	for _, kind := range []string{"stream", "delivery", "bucket"} {
		if out := must(t, "", kind, "list"); strings.Contains(out, "bench-") {
			t.Errorf("the load has left a %s:\n%s", kind, out)
		}
	}
	if o := call(t, "", "bench", "delivery", "--http", dev.aws, "--bucket", "typo"); o.code != cli.ExitNotFound {
		t.Errorf("a bucket that does not exist: %+v", o)
	}
}

func TestBenchRejectsWorkloadsBeforeTheLoad(t *testing.T) {
	t.Parallel()
	dev := startDev(t, filepath.Join(t.TempDir(), "data"))
	must(t, "", "stream", "create", "small", "--shards", "1")
	large := strings.Repeat("x", 2_000_000)
	files := strings.NewReplacer(
		"ID", workloadFile(t, "id.json", `{"id": {{key}}}`),
		"QUOTES", workloadFile(t, "t.json", "{\n  \"at\": {{time}}\n}"),
		"CSV", workloadFile(t, "s.csv", "a\n\"open\n"),
	)
	for _, c := range []struct{ args, stdin, want string }{
		{"produce --template -", "a\nb {{int 1}}", "--template: standard input: line 2, column 3: an argument is missing"},
		{"produce --template QUOTES", "", "t.json: line 2, column 9: the output is not JSON"},
		{"produce --template -", "{{repeat 9999}}{{hex 999}}{{end}}", "line 1, column 1: the output can exceed the limit of 1048320 bytes"},
		{"produce --template - --batch 10 --callers 500", "{{hex 1000000}}", "the limit is 1024 MiB"},
		{"produce --template - --batch 500", "{{letters 30000}}", "--template: standard input: records 1 to 350 have"},
		{"produce --samples - --batch 12", "a\n" + strings.Repeat(large[:1_000_000]+"\n", 11), "records 1 to 12 have"},
		{"produce --samples - --stream small", "a\nb\n" + large, "standard input: line 3"},
		{"produce --samples - --stream small --protocol json --http " + dev.aws, "a\nb\n" + large, "standard input: line 3"},
		{"produce --template - --stream small", "{{hex 999999}}{{hex 999999}}", "the limit of 1048320 bytes"},
		{"produce --size 2000000 --stream small --threshold put.failed<=0", "", "the stream's limit is 1048576"},
		{"group --size 30000 --batch 500", "", "lower --batch"},
		{"produce --template ID", "", "id.json: line 1, column 8: the output is not JSON"},
		{"produce --events --partition-key a\"b", "", "--events cannot use these keys"},
		{"produce --samples=", "", "--samples: the value is empty"},
		{"produce --template=", "", "--template: the value is empty"},
		{"produce --key-template=", "", "--key-template: the value is empty"},
		{"produce --partition-key=", "", "--partition-key: the value is empty"},
		{"produce --samples - --key-field=", "a", "--key-field: the value is empty"},
		{"delivery --delivery=", "", "--delivery: the value is empty"},
		{"delivery --direct --keys hot", "", "--keys has no effect"},
		{"delivery --direct --template - --random-key", "{{counter}}", "--random-key has no effect"},
		{"produce --template {{uuid}}", "", "--template takes a file name"},
		{"mixed --key-template k{{hex}}", "", "--key-template: line 1, column 2: an argument is missing"},
		{"produce --samples -", "\n\n", "standard input: there are no records"},
		{"produce --samples - --key-field id", "{\"id\":1}\n{}", "line 2: id: the record has no member \"id\"\nSkip such records with --skip-bad."},
		{"produce --samples CSV", "", "s.csv: line 2: a quoted CSV field is never closed\nThe file name selected the format."},
		{"produce --samples - --events", "", "choose only one of --samples and --events"},
		{"produce --events --keys zipf --random-key", "", "choose only one of --keys and --random-key"},
		{"produce --events --size 1024", "", "--size applies only to random payloads"},
		{"produce --events --key-field id", "", "--key-field requires --samples"},
		{"produce --skip-records 1", "", "--skip-records requires --samples"},
		{"consume --events --stream s", "", "puts nothing into an existing --stream"},
		{"verify --events", "", "cannot use --events"},
		{"soak --samples -", "a", "cannot use --samples"},
		{"queue --key-template k", "", "cannot use --key-template"},
		{"delivery --samples -", "a\na", "all payloads are equal"},
		{"delivery --delivery d --compression GZIP", "", "--compression cannot be combined with --delivery"},
		{"delivery --direct --shards 2", "", "--shards cannot be combined with --direct"},
		{"delivery --buffer-for 500ms", "", "not a whole number of seconds"},
		{"delivery --object-store gs://", "", "--object-store requires --bucket or --delivery"},
		{"delivery", "", "specify it with --http"},
	} {
		args := []string{"bench"}
		for _, arg := range strings.Fields(c.args) {
			args = append(args, files.Replace(arg))
		}
		if o := call(t, c.stdin, args...); o.code != cli.ExitUsage || !strings.Contains(strings.ReplaceAll(o.err, "\n  ", "\n"), c.want) {
			t.Errorf("%s: code %d, want %q in:\n%s", c.args, o.code, c.want, o.err)
		}
	}
}

func TestBenchRecords(t *testing.T) {
	t.Parallel()
	if out := must(t, "n={{counter}}\n", "bench", "records", "--template", "-", "--count", "2"); out != "n=1\nn=2\n" {
		t.Errorf("a template gave %q", out)
	}
	out := must(t, "a<\n\xff\n", "bench", "records", "--samples", "-", "--raw", "--partition-key", "k", "--count", "2", "--output", "json")
	if want := `{"partitionKey":"k","data":"a<"}` + "\n" + `{"partitionKey":"k","dataBase64":"/w=="}` + "\n"; out != want {
		t.Errorf("samples gave %q", out)
	}
	numbered := workloadFile(t, "id.json", `{"id": {{key}}}`)
	if out := must(t, "", "bench", "records", "--template", numbered, "--key-template", "{{int 7 7}}", "--count", "1"); out != `{"id": 7}`+"\n" {
		t.Errorf("a numeric key gave %q", out)
	}
	if out := must(t, "", "bench", "records", "--size", "10"); len(out) != 5*11 {
		t.Errorf("five random payloads are %q", out)
	}
}
