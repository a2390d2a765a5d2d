package filter

import (
	"bytes"
	"crypto/md5"
	"fmt"
	"math/big"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/client/packing"
	"github.com/runnel-io/runnel/internal/lib/packed"
	"github.com/runnel-io/runnel/internal/recordgen"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/stream"
)

// slowInput is a pattern and a record that take much time for their size.
type slowInput struct {
	pattern, data string
	least         int // the charge for each byte that BenchmarkCPUPerCost has shown to be necessary
}

func slowInputs() map[string]slowInput {
	const size = 16 << 10
	fill := func(s string) string { return strings.Repeat(s, max(1, size/len(s))) }
	rules := func(rule string, n int) string {
		return `{"data":{"v":[` + strings.Repeat(rule+",", n-1) + rule + `]}}`
	}
	array := func(element string) string { return `{"v":[` + fill(element+",") + element + `]}` }
	quote := func(s string, n int) string { return `"` + strings.Repeat(s, n) + `"` }
	aggregate := func(message string) string {
		sum := md5.Sum([]byte(message))
		return packed.Magic + message + string(sum[:])
	}
	var fields []string
	for i := range maxFields - 1 {
		fields = append(fields, fmt.Sprintf(`"f%d":[{"exists":false}]`, i))
	}
	manyFields := `{"data":{` + strings.Join(fields, ",") + `}}`
	text, number := rules(`"x"`, 1), rules(`{"numeric":["=",7]}`, 1)
	halfway := new(big.Int).Lsh(big.NewInt(1<<53+1), 900).String() // between two float64 values
	event := recordgen.Events().Append(nil, recordgen.NewState(1))
	frame := string(packing.Compress(bytes.Repeat([]byte("abcde"), 20))[len(packed.Mark):])
	const key, record = "\x0a\x00", "\x1a\x00"
	return map[string]slowInput{
		"event":              {`{"data":{"type":["x"]}}`, string(event), 1},
		"compressed event":   {text, string(packing.Compress(event)), 1},
		"empty":              {text, ``, 1},
		"unparsed numbers":   {text, array(`1e-310`), 1},
		"digits":             {text, array(`1`), 4},
		"numbers":            {number, array(`25.5`), 4},
		"subnormal":          {number, array(`1e-310`), 400},
		"overflow":           {number, array(`1e309`), 100},
		"halfway":            {number, array(`4503599627370496.5`), 4},
		"long halfway":       {number, array(halfway), 10},
		"long subnormal":     {number, array("0." + strings.Repeat("7", 800) + "e-310"), 20},
		"exact":              {rules(halfway+"."+strings.Repeat("0", 99)+"1", 10), array(halfway + ".1"), 10},
		"short exact":        {rules("9007199254740992."+strings.Repeat("0", 380)+"1", 10), array(`9007199254740992`), 10},
		"values":             {rules(`1`, 100), array(`2`), 50},
		"anything-but":       {rules(`{"anything-but":[`+strings.Repeat("1,", 100)+`2]}`, 1), array(`2`), 50},
		"fold":               {rules(`{"equals-ignore-case":`+quote("ϴ", 100)+`}`, 10), array(quote("ϑ", 99)), 40},
		"fold ASCII":         {rules(`{"equals-ignore-case":`+quote("a", 100)+`}`, 10), array(quote("A", 99)), 4},
		"lower":              {rules(`{"suffix":{"equals-ignore-case":"a"}}`, 10), array(quote("Ⱥ", 100)), 40},
		"lower short":        {rules(`{"suffix":{"equals-ignore-case":"a"}}`, 10), array(`"B"`), 20},
		"lower invalid":      {rules(`{"suffix":{"equals-ignore-case":"a"}}`, 10), array(quote("\xff", 100)), 40},
		"cidr":               {rules(`{"cidr":"::/64"}`, 10), array(`"1::1%a"`), 20},
		"cidr invalid":       {rules(`{"cidr":"::/64"}`, 10), array(`":"`), 40},
		"wildcard parts":     {rules(`{"wildcard":`+quote("*a", 100)+`}`, 10), array(quote("a", 99)), 15},
		"wildcard long part": {rules(`{"wildcard":"*`+strings.Repeat("a", 100)+`b*"}`, 10), array(quote("a", 4000)), 4},
		"escapes":            {text, array(quote(`\n`, 500)), 2},
		"short escapes":      {text, array(`"\n"`), 10},
		"unicode escapes":    {text, `{"w":` + quote(`\u00e9`, 2000) + `}`, 1},
		"invalid names":      {manyFields, `{` + fill(`"\u0041\n`+strings.Repeat("\xff", 3)+`":1,`) + `"v":1}`, 400},
		"invalid strings":    {text, array(`"\n` + strings.Repeat("\xff", 1000) + `"`), 3},
		"other digits":       {rules(`1`, 1), `{"w":[` + fill("1,") + `1]}`, 2},
		"passes":             {manyFields, array(`[]`), 25},
		"passes of escapes":  {manyFields, array(quote(`\"`, 500)), 40},
		"passes of strings":  {manyFields, array(`""`), 40},
		"members":            {manyFields, `{` + fill(`"":1,`) + `"v":1}`, 100},
		"objects":            {strings.Replace(manyFields, `"f98":[{"exists":false}]`, `"f98":[1]`, 1), `[` + fill(`{},`) + `{}]`, 100},
		"deep arrays":        {text, `{"v":` + strings.Repeat("[", 9000) + strings.Repeat("]", 9000) + `}`, 1},
		"deep objects":       {`{"data` + strings.Repeat(".a", 90) + `":[1]}`, strings.Repeat(`{"a":`, 3000) + "1" + strings.Repeat("}", 3000), 20},
		"long dotted name":   {`{"data":{"a":{"` + strings.Repeat("b", 4000) + `":[1]}}}`, `[` + fill(`{"a.":1},`) + `{}]`, 10},
		"tiny records":       {text, aggregate(key + fill(record)), 16},
		"first tiny record":  {`{"partitionKey":[""]}`, aggregate(key + fill(record)), 3},
		"keys":               {text, aggregate(fill(key) + record), 3},
		"no aggregate":       {text, aggregate(fill(key)), 2},
		"groups":             {text, aggregate(key + record + strings.Repeat("\x23", 9000) + strings.Repeat("\x24", 9000)), 2},
		"frames":             {text, packed.Mark + fill(frame), 10},
	}
}

// BenchmarkCPUPerCost reports how many CPUs an input needs for 64 MiB/s of cost, the default limit for one.
func BenchmarkCPUPerCost(b *testing.B) {
	all := slowInputs()
	for name, c := range costly() {
		all["limit of "+name] = slowInput{pattern: c[0], data: c[1]}
	}
	for name, c := range all {
		b.Run(name, func(b *testing.B) {
			p, r, cost := mustParse(b, c.pattern), stream.Record{Data: []byte(c.data)}, 0
			for b.Loop() {
				_, cost = Examine(r, p)
			}
			b.ReportMetric(b.Elapsed().Seconds()/float64(b.N)/float64(cost)*(64<<20), "CPUs")
			b.ReportMetric(float64(cost)/float64(max(1, len(c.data))), "cost/byte")
		})
	}
}

func TestSlowInputsAreCharged(t *testing.T) {
	for name, c := range slowInputs() {
		if _, cost := Examine(stream.Record{Data: []byte(c.data)}, mustParse(t, c.pattern)); cost < c.least*len(c.data) {
			t.Errorf("%s: %d bytes cost %d, want %d for each", name, len(c.data), cost, c.least)
		}
	}
}

func TestNumbersAreParsedOnlyForRulesOnNumbers(t *testing.T) {
	p := mustParse(t, `{"data":{"v":["x",null,{"prefix":"1"},{"exists":false}]}}`)
	allocs := func(number string) float64 {
		r := stream.Record{Data: []byte(`{"v":` + number + `}`)}
		return testing.AllocsPerRun(10, func() { Examine(r, p) })
	}
	if overflow, plain := allocs("1e309"), allocs("12345"); overflow > plain { // ParseFloat allocates its error
		t.Errorf("%v allocations for a number that is out of range, and %v for another", overflow, plain)
	}
}

func TestLargeNumbersCompareExactly(t *testing.T) {
	rng := rand.New(rand.NewPCG(testenv.Seed(t), 1))
	near := func(n *big.Int) string { // in thousandths, and in one of several spellings
		digits := new(big.Int).Add(n, big.NewInt(rng.Int64N(5)-2)).String()
		point := 1 + rng.IntN(len(digits)-1)
		return []string{
			digits + "e-3", digits + "00E-5", fmt.Sprintf("0.00%se+%d", digits, len(digits)-1),
			fmt.Sprintf("%s.%se%d", digits[:point], digits[point:], len(digits)-point-3), digits[:len(digits)-3] + "." + digits[len(digits)-3:],
		}[rng.IntN(5)]
	}
	for range 5000 {
		n, _ := new(big.Int).SetString(fmt.Sprint(1+rng.IntN(20), strings.Repeat("0", 19+rng.IntN(200))), 10)
		sign := []string{"", "-"}[rng.IntN(2)]
		a, b := sign+near(n), sign+near(n)
		x, _ := new(big.Rat).SetString(a)
		y, _ := new(big.Rat).SetString(b)
		got, _ := Examine(stream.Record{Data: []byte(`{"v":` + a + `}`)}, mustParse(t, `{"data":{"v":[{"numeric":["<=",`+b+`]}]}}`))
		if (got == Matched) != (x.Cmp(y) <= 0) {
			t.Fatalf("%s <= %s gives verdict %d", a, b, got)
		}
	}
}
