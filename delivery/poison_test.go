package delivery

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/parquet-go/parquet-go"

	"github.com/runnel-io/runnel/delivery/convert"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/destination/objects"
	"github.com/runnel-io/runnel/delivery/destination/search"
	"github.com/runnel-io/runnel/delivery/objectname"
	"github.com/runnel-io/runnel/delivery/processing"
)

// venom is a kind of records that can not arrive, and what is to be told of them.
type venom struct {
	form                 string // with the number of the record
	below, code, message string
}

const soundRecord = `{"n":%d}`

// poisoning is a way for records, with what can not take it.
type poisoning interface {
	route(names *objectname.Namer) (*Route, error)
	venoms() []venom
	arrived(t *testing.T) []string
}

// toParquet has a processor and a table before a bucket, which loses answers for a minute.
type toParquet struct{ *troubled }

func (toParquet) Columns(context.Context, string, string, string) ([]convert.Column, string, error) {
	return []convert.Column{{Name: "n", Type: "bigint"}}, "1", nil
}

func (toParquet) Landed(context.Context, string, string, string, string) bool { return true }

func (p toParquet) route(names *objectname.Namer) (*Route, error) {
	stages, err := processing.New([]processing.Config{
		{Type: "MetadataExtraction", Parameters: []processing.Parameter{{Name: "MetadataExtractionQuery", Value: "{n: .n}"}}},
	}, &processing.Surroundings{})
	c := convert.New(convert.Config{Output: convert.Output{Format: convert.Parquet, Compression: "SNAPPY", BlockBytes: 1 << 20, PageBytes: 64 << 10}}, p)
	return &Route{Stages: append(stages, c.Stage), To: objects.New(p, names, c.Content), Retry: Forever}, err
}

func (toParquet) venoms() []venom {
	return []venom{
		{`{"n":"no. %d"}`, destination.KindConversion, "DataFormatConversion.MalformedData", "no. "},
		{`{"m":%d}`, destination.KindProcessing, "DynamicPartitioning.MetadataExtractionFailed", `"n"`},
		{"\xff\x00%d\n", destination.KindProcessing, "DynamicPartitioning.MetadataExtractionFailed", "JSON"},
	}
}

func (p toParquet) arrived(t *testing.T) (all []string) {
	type row struct {
		N int64 `parquet:"n,optional"`
	}
	for _, file := range p.contents() {
		rows, err := parquet.Read[row](strings.NewReader(file), int64(len(file)))
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range rows {
			all = append(all, fmt.Sprintf(soundRecord, r.N))
		}
	}
	return all
}

// toIndex is a server of search that stores a document as often as it comes. For a minute it is
// too busy for every third.
type toIndex struct {
	until time.Time

	mu     sync.Mutex
	seen   int
	stored []string
}

var indexOf = definition.Search{Service: definition.Elasticsearch, URL: "http://search.test", Index: "i"}

func (x *toIndex) route(*objectname.Namer) (*Route, error) {
	to, err := search.New(&indexOf, "arn", &http.Client{Transport: x}, nil)
	return &Route{To: to, Kind: search.Kind(&indexOf), Retry: time.Hour}, err
}

func (*toIndex) venoms() []venom {
	return []venom{
		{`{"n":"no. %d"}`, search.Kind(&indexOf), "400", "mapper_parsing_exception"},
		{`[%d]`, search.Kind(&indexOf), "400", "not one JSON object"},
	}
}

func (x *toIndex) arrived(*testing.T) []string {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.stored
}

func (x *toIndex) RoundTrip(r *http.Request) (*http.Response, error) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return nil, err
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	var items []string
	for lines := strings.Split(string(body), "\n"); len(lines) > 1; lines = lines[2:] {
		switch x.seen++; {
		case x.seen%3 == 0 && time.Now().Before(x.until):
			items = append(items, `{"index":{"status":429}}`)
		case strings.Contains(lines[1], "no."):
			items = append(items, `{"index":{"status":400,"error":{"type":"mapper_parsing_exception"}}}`)
		default:
			items, x.stored = append(items, `{"index":{"status":201}}`), append(x.stored, lines[1])
		}
	}
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(`{"items":[` + strings.Join(items, ",") + `]}`))}, nil
}

// However many records are poison, each of them is set aside once with its reason, and each of
// the others arrives once, although the destination has batches come again.
func TestPoison(t *testing.T) {
	for name, open := range map[string]func(t *testing.T, until time.Time) poisoning{
		"parquet": func(t *testing.T, until time.Time) poisoning { return toParquet{&troubled{newShelf(t), losing, until}} },
		"index":   func(_ *testing.T, until time.Time) poisoning { return &toIndex{until: until} },
	} {
		for _, perMille := range []int{1, 10, 100, 500} {
			t.Run(fmt.Sprintf("%s %g%%", name, float64(perMille)/10), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { tryPoison(t, open(t, time.Now().Add(time.Minute)), perMille) })
			})
		}
	}
}

func tryPoison(t *testing.T, p poisoning, perMille int) {
	const records, shards = 3000, 3
	c := newMemoryCluster(t, shards)
	e, aside, stop := routeOf(t, c, 0, p.route)
	defer stop()
	var sound []string
	venoms, bad := p.venoms(), map[venom][]string{}
	for n, rank := range rand.New(rand.NewPCG(1, uint64(perMille))).Perm(records) {
		data := fmt.Sprintf(soundRecord, n)
		if rank < records*perMille/1000 {
			v := venoms[rank%len(venoms)]
			data = fmt.Sprintf(v.form, n)
			bad[v] = append(bad[v], data)
		} else {
			sound = append(sound, data)
		}
		c.put(n%shards, data)
		if n%100 == 0 {
			time.Sleep(5 * time.Second)
		}
	}
	time.Sleep(5 * time.Minute)
	synctest.Wait()
	sameRecords(t, "at the destination", p.arrived(t), sound)
	for _, v := range venoms {
		var told []string
		for _, r := range aside.errorRecords(t, v.below) {
			if cmp.Or(r.ErrorCode, r.LastErrorCode) == v.code && strings.Contains(cmp.Or(r.ErrorMessage, r.LastErrorMessage), v.message) {
				told = append(told, string(r.RawData))
			}
		}
		sameRecords(t, "set aside for "+v.message, told, bad[v])
	}
	if n, st := len(aside.errorRecords(t, "")), e.Status()[0]; n != records-len(sound) || st.Records != uint64(len(sound)) || !c.delivered() {
		t.Errorf("%d records are set aside, want %d; the status tells of %d delivered, want %d", n, records-len(sound), st.Records, len(sound))
	}
}
