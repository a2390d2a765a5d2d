//go:build integration

package main

import (
	"encoding/csv"
	"encoding/json"
	"fmt"
	"math/big"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// A cell of a generated table is nil, a string, a bool, a json.Number, a missingNumber, a
// map[string]any or an []any.

// missingNumber is a word such as NA in a column of numbers. It may be read as itself or as NULL.
type missingNumber string

// columnKind generates the cells of a column. The function late, if there is one, generates those of
// the last rows, which no reader has sampled.
type columnKind struct {
	name        string
	usual, late func(*rand.Rand) any
}

func oneOf(cells ...any) func(*rand.Rand) any {
	return func(r *rand.Rand) any { return cells[r.IntN(len(cells))] }
}

// randomDigits replaces each # of one of the patterns with a digit from 1 to 9.
func randomDigits(r *rand.Rand, patterns ...string) string {
	return strings.Map(func(c rune) rune {
		if c == '#' {
			return '1' + r.Int32N(9)
		}
		return c
	}, patterns[r.IntN(len(patterns))])
}

func numbersLike(patterns ...string) func(*rand.Rand) any {
	return func(r *rand.Rand) any { return json.Number(randomDigits(r, patterns...)) }
}

func textsLike(patterns ...string) func(*rand.Rand) any {
	return func(r *rand.Rand) any { return randomDigits(r, patterns...) }
}

// sometimes generates rare for a third of the cells.
func sometimes(rare, usual func(*rand.Rand) any) func(*rand.Rand) any {
	return func(r *rand.Rand) any {
		if r.IntN(3) == 0 {
			return rare(r)
		}
		return usual(r)
	}
}

var (
	wholeNumbers = numbersLike("#", "##", "-###", "0")
	plainWords   = oneOf("tea", "pot", "green tea", "cup")
	awkwardTexts = oneOf(`C:\temp\`, `\\files\share`, `a\nb`, `\N`, `"Rain" live`, `say "hi"`, `"`, `5" nail`, `\"`, "it's",
		"north, south", "a;b|c", "a\tb", " padded ", "#1", "<a&b>")

	// sampledKinds show all their forms in the first rows, so a reader has no reason to reject them.
	sampledKinds = []columnKind{
		{name: "quantity", usual: sometimes(oneOf(nil), wholeNumbers)},
		{name: "price", usual: numbersLike("##.##", "0.##", "##", "-#.#")},
		{name: "title", usual: awkwardTexts},
		{name: "folder", usual: oneOf(`C:\temp\`, `D:\work`, `\\files\share`, "sales, north")},
		{name: "address", usual: oneOf("1 High St\nLeeds", "a\n\nb", "PO Box 7", "\"x\",\ny")},
		{name: "zip", usual: textsLike("0####", "00#")},
		{name: "trace", usual: numbersLike("1234567890123456789#", "1###################")},
		{name: "serial", usual: numbersLike("900719925474099#", "9007199254740993", "#")},
		{name: "balance", usual: numbersLike("###########.########", "0.####################", "#.#")},
		{name: "amount", usual: numbersLike("9007199254740993", "#.5")},
		{name: "country", usual: oneOf("NA", "null", "NULL", "None", "NaN", "", "DE", nil)},
		{name: "score", usual: sometimes(oneOf(missingNumber("NA"), missingNumber("null")), wholeNumbers)},
		{name: "city", usual: oneOf("Zürich", "東京", "🙂 ok", "İzmir", "e\u0301", "a\u00a0b", "x\u2028y")},
		{name: "paid", usual: oneOf(true, false, nil)},
		{name: "seen", usual: textsLike("2025-0#-1#T08:00:0#Z", "2025-0#-1#T08:00:00.###Z")},
		{name: "customer", usual: func(r *rand.Rand) any {
			return map[string]any{"id": wholeNumbers(r), "name": awkwardTexts(r), "home": map[string]any{"zip": randomDigits(r, "0####")}}
		}},
		{name: "items", usual: func(r *rand.Rand) any {
			items := []any{}
			for range r.IntN(4) {
				items = append(items, map[string]any{"id": wholeNumbers(r), "sku": plainWords(r)})
			}
			return items
		}},
		{name: "tags", usual: func(r *rand.Rand) any { return []any{plainWords(r), awkwardTexts(r)}[:r.IntN(3)] }},
	}

	// changingKinds contradict their sample.
	changingKinds = []columnKind{
		{"cost", wholeNumbers, numbersLike("0.99", "##.#")},
		{"counter", wholeNumbers, numbersLike("###########", "1###################")},
		{"ratio", numbersLike("#.#"), numbersLike("9007199254740993", "0.####################")},
		{"code", numbersLike("###"), textsLike("00#")},
		{"size", wholeNumbers, oneOf("large", true)},
		{"note", plainWords, oneOf(strings.Repeat("long text ", 30)+"end", `"Rain", live`)},
		{"active", oneOf(true, false), oneOf("yes", json.Number("2"))},
		{"sent", textsLike("2025-0#-1#T08:00:0#Z"), textsLike("2025-06-01T08:00:00.######Z")},
		{"coupon", oneOf(nil), textsLike("SAVE##")},
		{"device", oneOf(map[string]any{"os": "linux"}), oneOf(map[string]any{"os": "mac", "build": "7"}, "unknown")},
	}
)

// generatedTable has a first column "id" whose cells are distinct.
type generatedTable struct {
	name, format string // the format is "csv", "tsv" or "json"
	header, crlf bool
	columns      []string
	rows         [][]any
	sampled      int // the number of rows before the late ones
}

// generateTables returns tables that use the formats and kinds in turn. A quarter of them have late
// rows, and some JSON tables have keys that differ only in case.
func generateTables(r *rand.Rand, count, rowsBeyondSample int) (tables []generatedTable) {
	formats := []string{"json", "csv", "json", "tsv"}
	decks := map[string][]columnKind{}
	draw := func(deck string, from []columnKind) columnKind {
		if len(decks[deck]) == 0 {
			decks[deck] = slices.Clone(from)
			r.Shuffle(len(from), func(i, j int) { decks[deck][i], decks[deck][j] = decks[deck][j], decks[deck][i] })
		}
		kind := decks[deck][0]
		decks[deck] = decks[deck][1:]
		return kind
	}
	for i := range count {
		g := generatedTable{name: fmt.Sprintf("table%03d", i), format: formats[i%4], crlf: r.IntN(3) == 0, columns: []string{"id"}, sampled: 12}
		g.header = g.format != "json" && r.IntN(3) > 0
		var kinds []columnKind
		add := func(kind columnKind) {
			if !slices.Contains(g.columns, kind.name) {
				kinds, g.columns = append(kinds, kind), append(g.columns, kind.name)
			}
		}
		for range 3 {
			add(draw(g.format, sampledKinds))
		}
		late := 0
		if i%4 == i/4%4 {
			add(draw("changing", changingKinds))
			g.sampled, late = rowsBeyondSample, 3
		} else if i%16 == 2 {
			add(columnKind{name: "t", usual: wholeNumbers})
			add(columnKind{name: "T", usual: numbersLike("17########")})
		}
		for n := range g.sampled + late {
			row := []any{json.Number(fmt.Sprint(n + 1))}
			for _, kind := range kinds {
				if n >= g.sampled && kind.late != nil {
					row = append(row, kind.late(r))
				} else {
					row = append(row, kind.usual(r))
				}
			}
			g.rows = append(g.rows, row)
		}
		if i%8 == 7 && late == 0 {
			g.beginWithWords(r)
		}
		// encoding/csv would also change the line breaks inside values.
		g.crlf = g.crlf && !slices.Contains(g.columns, "address")
		tables = append(tables, g)
	}
	return tables
}

// beginWithWords makes a table without a header whose first row could be mistaken for one.
func (g *generatedTable) beginWithWords(r *rand.Rand) {
	g.header, g.columns = false, []string{"id", "item", "score"}
	for n := range g.rows {
		g.rows[n] = []any{"shop" + string(rune('a'+n)), plainWords(r), wholeNumbers(r)}
	}
	g.rows[0][2] = missingNumber("NA")
}

func isNested(cell any) bool {
	_, object := cell.(map[string]any)
	_, array := cell.([]any)
	return object || array
}

// cellText returns a cell as a field of delimited text.
func cellText(cell any) string {
	switch {
	case cell == nil:
		return ""
	case isNested(cell):
		text, _ := json.Marshal(cell) // generated cells always encode
		return string(text)
	}
	return fmt.Sprint(cell)
}

// lines returns the header, if there is one, and the rows, each with its line end.
func (g generatedTable) lines(rows [][]any) (lines []string) {
	if g.header {
		var header []any
		for _, name := range g.columns {
			header = append(header, name)
		}
		rows = append([][]any{header}, rows...)
	}
	for n, row := range rows {
		var line strings.Builder
		object, fields := map[string]any{}, []string{}
		for i, cell := range row {
			if fields = append(fields, cellText(cell)); cell != nil || n == 0 && g.columns[i] != "coupon" {
				object[g.columns[i]] = cell
			}
		}
		// A strings.Builder does not fail.
		if g.format == "json" {
			_ = json.NewEncoder(&line).Encode(object)
		} else {
			w := csv.NewWriter(&line)
			w.Comma, w.UseCRLF = map[string]rune{"csv": ',', "tsv": '\t'}[g.format], g.crlf
			_ = w.WriteAll([][]string{fields})
		}
		lines = append(lines, line.String())
	}
	return lines
}

// queryNames returns the names by which a query knows the columns.
func (g generatedTable) queryNames() []string {
	names := slices.Clone(g.columns)
	for i := range names {
		if g.format != "json" && !g.header {
			names[i] = fmt.Sprintf("COL%d", i)
		}
	}
	return names
}

func decodeExactly(text string) (v any, err error) {
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	err = d.Decode(&v)
	return v, err
}

// sameCell reports whether got, a value of JSON output, is the written cell. A reader may choose the
// type: a number may come as text, an object as JSON text, and a time as the same instant.
// Delimited text cannot distinguish NULL from empty text.
func sameCell(written, got any, delimited bool) bool {
	switch w := written.(type) {
	case nil:
		return got == nil || delimited && got == ""
	case missingNumber:
		return got == nil || got == string(w)
	case json.Number:
		a, _ := new(big.Rat).SetString(string(w))
		b, ok := new(big.Rat).SetString(cellText(got))
		return ok && a.Cmp(b) == 0
	case string:
		if instant, err := time.Parse(time.RFC3339Nano, w); err == nil {
			if read, err := time.Parse(time.DateTime, cellText(got)); err == nil {
				return read.Equal(instant)
			}
		}
		return cellText(got) == w && (got != nil || delimited)
	case bool:
		return cellText(got) == cellText(w)
	}
	if delimited {
		return got == cellText(written)
	}
	if text, ok := got.(string); ok {
		got, _ = decodeExactly(text) // nil differs from every object and array
	}
	if w, ok := written.([]any); ok {
		elements, ok := got.([]any)
		return ok && slices.EqualFunc(w, elements, func(a, b any) bool { return sameCell(a, b, false) })
	}
	members, same := got.(map[string]any)
	w := written.(map[string]any)
	for key := range w {
		same = same && sameCell(w[key], members[key], false)
	}
	for key := range members {
		same = same && sameCell(w[key], members[key], false)
	}
	return same
}
