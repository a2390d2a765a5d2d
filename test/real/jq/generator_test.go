//go:build real

package jq

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strconv"
	"strings"
)

type generator struct{ *rand.Rand }

func newGenerator(seed uint64) *generator { return &generator{rand.New(rand.NewPCG(seed, 0))} }

func (g *generator) pick(from []string) string { return from[g.IntN(len(from))] }

// list splits a table whose entries are separated by two spaces or by line ends.
func list(table string) []string {
	return regexp.MustCompile(`\s{2,}|\n`).Split(strings.TrimSpace(table), -1)
}

var scalars = list(`null  true  false  0  1  2  3  -1  1.5  -2.5  10  1e17  12345678901234567890  1709251199
	""  "a"  "b"  "ab"  "a,b, a"  "Ünï 😀"  "12"  "1e3"  "[1]"  "YWI="  "/app/shop"  "<'\"\t\\&>"  "\u007f\u0001"  "2024-02-29T23:59:59Z"`)

func (g *generator) value(depth int) string {
	switch kind := g.IntN(3); {
	case depth == 0 || kind == 0:
		return g.pick(scalars)
	case kind == 1:
		return "[" + strings.Join(several(g.IntN(4), func() string { return g.value(g.IntN(depth)) }), ",") + "]"
	}
	member := func() string { return g.pick(list(`"b"  "a"  "c"  "key"  "value"`)) + ":" + g.value(g.IntN(depth)) }
	return "{" + strings.Join(several(g.IntN(4), member), ",") + "}"
}

var leaves = list(`.  .a  .b  .a?  .a.b  .[0]  .[-1]  .[1:]  .[:1]  .[-2:]  .[]  .[]?  ..  ."a"  .["b"]?  empty  error  not  length  type
	keys  keys_unsorted  add  any  all  flatten  sort  unique  min  max  reverse  first  last  to_entries  from_entries  transpose
	tostring  tojson  fromjson  tonumber  ascii_downcase  ascii_upcase  explode  (explode | implode)  utf8bytelength
	floor  ceil  round  fabs  sqrt  trunc  paths  leaf_paths  tostream  fromstream(tostream)  recurse  [1 | truncate_stream([[0, 1], 2], [[0]])]
	nulls  booleans  numbers  strings  arrays  objects  values  iterables  scalars  scalars_or_empty  finites  normals  isnan  isinfinite
	@text  @json  @html  @uri  @csv  @tsv  @sh  @base64  (@base64 | @base64d)  fromdate  {a, b}  {"a", c: 1}  map(arrays) | [combinations]
	[[1, 2] | combinations(2)]  range(3)  range(1; 7; 2)  range(3; 0; -1)  [limit(3; 1 | repeat(2))]  (1 | until(. > 4; . * 2))  (1 | while(. < 9; . * 2))`)

// In forms, E stands for an expression, V for a value, P for a path and S for a string.
var forms = list(`E | E  E | E  E | E  E, E  E + E  E - E  E * 2  E * {a: {b: 1}}  E / E  E % 3  E == E  E != E  E < E  E >= E  E and E  E or E  E // E  -E
	[E]  {a: E}  {b: E, a: E}  {(S): E}  {(E): 1}  "x\(E)y\(E)"  @uri "x\(E)"  .[V]  .[V]?  .[V:V]  if E then E else E end  if E then 1 elif E then 2 else 3 end
	[try E catch 0]  [E?]  E as $x | [$x, E]  E as [$x, $y] | [$y, $x]  E as {a: $x, $b} | [$x, $b]  reduce E as $x (V; . + $x)  foreach E as $x (0; . + 1; [., $x])
	def f(g): [g, g]; f(E)  def f($x; $y): [$x, $y]; f(E; E)  label $out | E | ., break $out
	P = E  P |= E  P += E  P -= V  P //= V  del(P)  path(P)  getpath([V])  setpath([S]; E)  delpaths([[V]])  paths(E)
	select(E)  map(E)  map_values(E)  with_entries(.value |= E)  walk(E)  sort_by(E)  group_by(E)  unique_by(E)  min_by(E)  max_by(E)
	any(E)  all(E)  any(E; E)  all(E; E)  first(E)  last(E)  nth(1; E)  limit(2; E)  limit(0; E)  isempty(E)  IN(E)  INDEX(E)  flatten(1)
	has(E)  in(E)  contains(E)  inside(E)  index(S)  rindex(S)  indices(S)  indices([1])  (sort | bsearch(V))  error(E)
	join(E)  join(S)  split(E)  split(S)  ltrimstr(E)  rtrimstr(S)  startswith(E)  endswith(S)`)

var (
	paths       = list(`.a  .b  .a.b  .[0]  .[2]  .[-1]  .[]  .[]?  .[1:]  .a[0]  (.a, .b)  (.[] | select(. == 1))  (.a // .b)  first(.[])`)
	needles     = list(`"a"  "b"  ","  ", "  "/"  "ï"`)
	placeholder = regexp.MustCompile(`\b[EVPS]\b`)
)

func (g *generator) fill(form string, depth int) string {
	return "(" + placeholder.ReplaceAllStringFunc(form, func(kind string) string {
		switch kind {
		case "E":
			return g.expression(depth)
		case "V":
			return "(" + g.value(1) + ")"
		case "P":
			return g.pick(paths)
		}
		return g.pick(needles)
	}) + ")"
}

func (g *generator) expression(depth int) string {
	switch kind := g.IntN(8); {
	case depth > 0 && kind > 1:
		return g.fill(g.pick(forms), g.IntN(depth))
	case kind == 0:
		return "([" + g.value(1) + "][0])" // jq folds constants, and rejects some at compile time
	}
	return "(" + g.pick(leaves) + ")"
}

var (
	characters = list(`a  b  A  1  -  /  é  .  \.  \d  \w  \s  \D  \W  [ab]  [^a]  [a-z0-9]  [\w.-]  [[:alpha:]]  [^[:digit:]/]  \p{L}  \p{Lu}  \x41`)
	assertions = list(`^  $  \b  \B  \A  \z  (?=a)  (?!b)  (?<=a)  (?<!/)`)
	repeats    = list(`*  +  ?  *?  +?  ??  {2}  {1,2}  {1,}  ++  *+`)
)

// pattern returns a regular expression that matches at least one character: gsub of jq 1.6 never
// ends on an empty match, and match can crash on one.
func (g *generator) pattern(depth int) string {
	pieces := several(g.IntN(3), func() string {
		switch kind := g.IntN(6); {
		case kind == 0:
			return g.pick(assertions)
		case kind < 3 && depth > 0:
			open := g.pick([]string{"(", "(?:", "(?>", "(?i:", fmt.Sprintf("(?<n%d>", g.IntN(1000))})
			return open + strings.Join(several(1+g.IntN(2), func() string { return g.pattern(depth - 1) }), "|") + ")" + g.pick([]string{"", "", "?", "*", "+"})
		}
		return g.pick(characters) + g.pick(repeats)
	})
	pieces = append(pieces, g.pick(characters))
	g.Shuffle(len(pieces), func(i, j int) { pieces[i], pieces[j] = pieces[j], pieces[i] })
	return strings.Join(pieces, "")
}

var regexpForms = list(`test(R)  test(R; F)  test([R, F])  match(R)  match(R; F)  capture(R)  capture(R; F)  scan(R)  split(R; F)  splits(R)
	sub(R; "_")  sub(R; tojson; F)  gsub(R; "_")  gsub(R; "<\(.[])>")  gsub(R; "x", "y"; F)`)

func (g *generator) regexpQuery() string {
	flags := g.pick(list(`""  "g"  "i"  "gi"  "x"  "n"  "p"  null`))
	return strings.NewReplacer("R", strconv.Quote(g.pattern(2)), "F", flags).Replace(g.pick(regexpForms))
}

func (g *generator) subject() string {
	letters := []string{"a", "a", "b", "A", "B", "1", "2", "-", "/", ".", " ", "\n", "é", "É", "語"}
	return strconv.Quote(strings.Join(several(g.IntN(9), func() string { return g.pick(letters) }), ""))
}

var numberQueries = list(`.  tostring  "\(.)"  (tostring | tonumber)  floor  ceil  round  sqrt  -.  . + 0.1  . * 1000  . / 3  . % 7  (. / 300 | floor) * 300
	[.] | @csv  [., 1] | join("-")  fabs | log10 | floor  pow(2; . % 40)  trunc  significand  logb  frexp  modf`)

func (g *generator) number() string {
	digits := strconv.FormatUint(g.Uint64()>>g.IntN(64), 10)
	return g.pick([]string{"", "-"}) + digits + g.pick([]string{"", "", ".0", ".25", ".001", "e" + strconv.Itoa(g.IntN(60)-30), "e" + strconv.Itoa(g.IntN(500)-250)})
}

func (g *generator) seconds() string {
	return strconv.FormatInt(g.Int64N(5e9)-1e9, 10) + g.pick([]string{"", ".75"})
}

func timeQueries() []string {
	all := list(`gmtime  gmtime | mktime  todate  todate | fromdate  localtime  gmtime | todate  strflocaltime("%F %T %Z")  todate[:19] + "+02:00" | strptime("%FT%T%z") | mktime`)
	for _, verb := range "aAbBcCdDeFgGhHIjklmMnpPrRsStTuUVwWxXyYzZ%fvq" {
		all = append(all, fmt.Sprintf(`strftime("%%%c")`, verb))
	}
	for _, format := range list(`%-d  %_m  %^b  %010Y  %-H:%M  %Ey  %Od  %:z  year=%Y/month=%m`) {
		all = append(all, fmt.Sprintf(`strftime(%q)`, format))
	}
	for _, format := range list(`%Y-%m-%d  %Y%m%d%H%M%S  %F %T  %Y-%m  %d/%b/%Y:%H:%M:%S %z  %a, %d %b %Y %T %Z  %b %e %T %Y  %-m/%-d/%y %I:%M %p  %s  %Y %j  %c  %B %d, %Y`) {
		parsed := fmt.Sprintf(`strftime(%q) | strptime(%[1]q)`, format)
		all = append(all, parsed, parsed+" | mktime", parsed+` | strftime("%Y/%m")`)
	}
	return all
}
