# The builtins that are simplest in jq itself. The others are in Go. test/real/jq compares both
# kinds with jq 1.6, whose quirks they keep.

def debug: .;
def stderr: .;
def error: error(.);
def select(keep): if keep then . else empty end;
def map(f): [.[] | f];
def map_values(f): .[] |= f;
def del(target): delpaths([path(target)]);
def in(container): . as $key | container | has($key);
def inside(container): . as $part | container | contains($part);

def _only($kind): select(type == $kind);
def nulls: _only("null");
def booleans: _only("boolean");
def numbers: _only("number");
def strings: _only("string");
def arrays: _only("array");
def objects: _only("object");
def values: select(type != "null");
def iterables: select(. >= []);
def scalars: select(. < []);
def scalars_or_empty: select(. < [] or length == 0);
def isfinite: if type == "number" then isinfinite | not else false end;
def finites: select(isfinite);
def normals: select(isnormal);

def range($end): range(0; $end);
def range($start; $end; $step): _range($start; $end; $step);
def recurse: ..;
def recurse_down: ..;
def recurse(next): def visit: ., (next | visit); visit;
def recurse(next; keep): recurse(next | select(keep));
def while(keep; next): select(keep) | recurse(next; keep);
def until(done; next): def loop: if done then . else next | loop end; loop;

def first: .[0];
def last: .[-1];
def nth($i): .[$i];
def first(f): label $done | f | (., break $done);
def last(f): reduce f as $v (null; $v);
def limit($n; f): _limit($n; f);
def nth($i; f): if $i >= 0 then last(limit($i + 1; f)) else error("nth doesn't support negative indices") end;
def isempty(f): [first(f)] == [];

def any(test): any(.[]; test);
def all(test): all(.[]; test);
def any: any(.);
def all: all(.);
def IN(candidates): [first(select(. == candidates))] != [];
def IN(source; candidates): [source | IN(candidates)] | any;
def INDEX(rows; key): [rows | {(key | tostring): .}] | add // {};
def INDEX(key): INDEX(.[]; key);
def JOIN($index; rows; key): rows | [., $index[key]];
def JOIN($index; rows; key; f): JOIN($index; rows; key) | f;
def JOIN($index; key): [JOIN($index; .[]; key)];

def paths: path(..) | select(. != []);
def paths(keep): paths as $path | getpath($path) | select(keep) | $path;
def leaf_paths: paths(scalars);
def to_entries: . as $all | keys_unsorted | map({key: ., value: $all[.]});
def from_entries: [.[] | {(.key // .Key // .name // .Name): .[if has("value") then "value" else "Value" end]}] | add // {};
def with_entries(f): [to_entries[] | f] | from_entries;
def walk(f):
  if type == "array" then map(walk(f))
  elif type == "object" then reduce (to_entries[]) as {$key, $value} ({}; . + {($key): ($value | walk(f))})
  else . end | f;

def sort_by(key): _sort(map([key]));
def group_by(key): _group(map([key]));
def min_by(key): _min(map([key]));
def max_by(key): _max(map([key]));
def min: _min(.);
def max: _max(.);
def unique_by(key): [group_by(key)[][0]];
def unique: unique_by(.);
def reverse: . as $all | length as $n | [range($n) | $all[$n - 1 - .]];
def flatten: _flatten(-1);
def flatten($depth): if $depth >= 0 then _flatten($depth) else error("flatten depth must not be negative") end;
def transpose: . as $rows | [select(. != []) | range(map(length) | max) as $column | [$rows[range($rows | length)][$column]]];
def combinations: if length > 0 then .[0][] as $head | .[1:] | [$head] + combinations else [] end;
def combinations(n): [[.][range(n) * 0]] | combinations;
def index($part): indices($part)[0];
def rindex($part): indices($part)[-1:][0];

def tostream:
  def events($at):
    if . < [] or length == 0 then [$at, .]
    else keys_unsorted as $keys | ($keys[] as $key | .[$key] | events($at + [$key])), [$at + $keys[-1:]] end;
  events([]);
def fromstream(events):
  foreach events as $e ({};
    if .complete then {} else . end
    | if $e | length > 1 then .complete = ($e[0] == []) | setpath(["value"] + $e[0]; $e[1]) else .complete = ($e[0] | length == 1) end;
    select(.complete).value);
def truncate_stream(events): . as $depth | null | events | select(.[0] | length > $depth) | .[0] |= .[$depth:];

def todate: strftime("%Y-%m-%dT%H:%M:%SZ");
def todateiso8601: todate;
def fromdateiso8601: fromdate;

def _regex($arg):
  $arg | if type == "string" then [.] elif type == "array" and . != [] then . else error("\(type) not a string or array") end;
def match(re; flags): _match(re; flags)[];
def match($arg): _regex($arg) as [$re, $flags] | match($re; $flags);
def test($arg): _regex($arg) as [$re, $flags] | test($re; $flags);
def capture(re; flags): _capture(re; flags)[];
def capture($arg): _regex($arg) as [$re, $flags] | capture($re; $flags);
def scan(re): match(re; "g") | if .captures == [] then .string else .captures | map(.string) end;
def splits($re; flags): _split($re; "g" + flags)[];
def splits($re): splits($re; null);
def split($re; flags): [splits($re; flags)];
def sub($re; replacement; flags): _sub($re; flags; replacement);
def sub($re; replacement): _sub($re; ""; replacement);
def gsub($re; replacement; flags): _sub($re; flags + "g"; replacement);
def gsub($re; replacement): _sub($re; "g"; replacement);
