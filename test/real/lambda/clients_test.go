//go:build real

package lambda

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// pair is a node with the built-in bootstraps, and one with AWS's runtime clients.
type pair struct{ ours, theirs uploads }

func startPair(t *testing.T) pair {
	modules, client := absolute(t, bin+"/real/lambda-node/node_modules"), absolute(t, "testdata/client.cjs")
	python := absolute(t, bin+"/real/lambda-python/bin/python")
	theirs := fmt.Sprintf("python3.*=%s -m awslambdaric,nodejs24.x=node %s %s/ric4,nodejs*=node %[2]s %[3]s/ric3", python, client, modules)
	return pair{startUploads(t, "--function-runtime", "python3.*="+python), startUploads(t, "--function-runtime", theirs)}
}

func (p pair) create(t *testing.T, runtime, handler string, files ...string) (name string) {
	name = rand.Text()
	p.ours.create(t, name, runtime, handler, files...)
	p.theirs.create(t, name, runtime, handler, files...)
	return name
}

// requireStack lists the runtime's own files.
var requireStack = regexp.MustCompile(`(?s)\nRequire stack:.*`)

// outcome returns a result unchanged. Of an error it leaves out the request ID and the runtime's own stack frames.
func outcome(t *testing.T, u uploads, name, event string) string {
	payload, failed := u.invoke(t, name, event)
	if !failed {
		return payload
	}
	var e struct {
		ErrorType, ErrorMessage string
		StackTrace              []string
	}
	must(t, json.Unmarshal([]byte(payload), &e))
	if e.ErrorType == "Runtime.ExitError" || e.ErrorType == "Sandbox.Timedout" {
		t.Errorf("%s: the runtime failed: %s", event, payload)
	}
	frames := slices.DeleteFunc(e.StackTrace, func(frame string) bool { return !strings.Contains(frame, "/var/task/") })
	for i, frame := range frames {
		frames[i], _, _ = strings.Cut(frame, "\n") // newer versions of Python underline the expression
	}
	return fmt.Sprintf("error %s: %s %q", e.ErrorType, requireStack.ReplaceAllString(e.ErrorMessage, ""), frames)
}

func (p pair) compare(t *testing.T, name string, events ...string) {
	t.Helper()
	for _, event := range events {
		if got, want := outcome(t, p.ours, name, event), outcome(t, p.theirs, name, event); got != want {
			t.Errorf("%s:\n got %s\nwant %s", event, got, want)
		}
	}
}

const pythonEvaluator = `
import collections, dataclasses, datetime, enum, os, random, uuid
from decimal import Decimal
Point = collections.namedtuple("Point", "x y")
Size, Color, Plain = enum.IntEnum("Size", "S"), enum.Enum("Color", {"RED": "red"}, type=str), enum.Enum("Plain", "A")
class Row:
    def _asdict(self): return {"id": b"7"}
class Rejected(Exception): pass
def throw(error): raise error
def cycle():
    a = []
    a.append({"a": a})
    return a
def generate(r, depth):
    text = lambda: "".join(r.choices('a"\\/\n\0\x7f\xe9\u2028\U0001f600', k=r.randrange(5)))
    keys = [text, lambda: text().encode(), lambda: r.getrandbits(70) - 2**60, lambda: r.random() * 10.0 ** r.randrange(-30, 30), lambda: r.choice([None, True, False])]
    items = lambda: [generate(r, depth - 1) for _ in range(r.randrange(5))]
    nested = [items, lambda: tuple(items()), lambda: {r.choice(keys)(): v for v in items()}, lambda: Point(items(), 1)]
    return r.choice(keys + [lambda: Decimal(r.getrandbits(80)).scaleb(r.randrange(-40, 9))] + nested * depth)()
def handler(event, context):
    return eval(event)
`

func TestPythonAgreesWithAWSClient(t *testing.T) {
	p := startPair(t)
	for _, runtime := range []string{"python3.11", "python3.12"} {
		name := p.create(t, runtime, "app.handler", "app.py", pythonEvaluator)
		p.compare(t, name,
			"None", "'é😀'", "b'\\xff raw'", "[b'caf\\xc3\\xa9']", "[b'\\xff']", "[bytearray(b'a')]", "bytearray(b'a')", "{b'k': 1, 2: 2, 2.5: 3, None: 4, False: 5}",
			"{(1, 2): 1}", "{Decimal(1): 1}", "[Decimal(s) for s in '1.10 1E+3 -0 12345678901234567.89 NaN -NaN sNaN Infinity'.split()]", "Decimal('0.1')",
			"[float('nan'), float('inf'), -0.0, 1e22, 2**80]", "Point(1, (2, 3))", "[Row()]", "[Size.S, Color.RED]", "{Size.S: 1, Color.RED: 2}", "Plain.A",
			"collections.OrderedDict(b=1, a=2)", "collections.Counter('aab')", "collections.deque([1])", "{1}", "range(2)", "(i for i in [1])", "{}.keys()",
			"datetime.date(2026, 1, 2)", "uuid.UUID(int=1)", "dataclasses.make_dataclass('D', ['a'])(1)", "cycle()", "[[]] * 2", "ValueError('returned')",
			"1 / 0", "{}['é']", "throw(Rejected())", "throw(Rejected('a', 2))", "throw(StopIteration)", "open('/var/task/absent')",
			"sorted(name for name in dir(context) if name[0] != '_')", "repr(context)[:30]", "context.w3c(), context.tenant_id",
			"[getattr(context, a) for a in 'function_name function_version memory_limit_in_mb invoked_function_arn log_group_name'.split()]",
			"context.client_context.custom, context.client_context.env, context.client_context.client.app_title, context.client_context.client.installation_id",
			"context.identity.cognito_identity_id, context.identity.cognito_identity_pool_id", "type(context.get_remaining_time_in_millis()).__name__",
			"os.environ['_X_AMZN_TRACE_ID'][:7], os.getcwd(), __file__, __name__")
		for seed := range 200 {
			p.compare(t, name, fmt.Sprintf("[generate(random.Random(%d), 4)]", seed))
		}
	}
	for _, c := range [][3]string{
		{"app.handler", "app.py", "import absent"},
		{"app.handler", "app.py", "def ("},
		{"app.handler", "app.py", "other = 1"},
		{"app.handler", "app.py", "1 / 0"},
		{"app.handler", "app.py", "handler = 1"},
		{"app.handler", "other.py", "pass"},
		{"app.handler", "app.py", "def handler(event): pass"},
		{"time.handler", "time.py", "handler = max"},
		{"a/b.handler", "a/b.py", "handler = lambda *_: __name__"},
		{"a.b.handler", "a/b/__init__.py", "handler = lambda *_: __name__"},
	} {
		p.compare(t, p.create(t, "python3.12", c[0], c[1], c[2]), fmt.Sprint(c))
	}
}

func TestNodeAgreesWithAWSClient(t *testing.T) {
	p := startPair(t)
	for _, runtime := range []string{"nodejs22.x", "nodejs24.x"} {
		t.Run(runtime, func(t *testing.T) {
			p.compare(t, p.create(t, runtime, "app.handler", "app.js", "exports.handler = async (event, context) => eval(event)"),
				"undefined", "'é😀\\ud800'", "[NaN, undefined, -0, 1e21, () => 1]", "Buffer.from('a')", "new Date(0)", "new Map([[1, 2]])", "1n",
				"{ const a = []; a.push(a); a }", "({ toJSON: () => 7 })", "new Error('returned')",
				"throw new RangeError('far')", "throw 'text'", "throw 7", "throw { code: 1 }", "throw null", "throw undefined", "throw new Error()",
				"throw { name: 'Like', message: 'an error', stack: 's' }", "throw new (class Custom extends Error {})('m')",
				"throw Object.assign(new Error('m'), { name: 'Named' })", "require('absent')",
				"['functionName', 'functionVersion', 'memoryLimitInMB', 'invokedFunctionArn', 'logGroupName', 'clientContext', 'identity', 'tenantId'].map((k) => context[k])",
				"[context.awsRequestId, context.logStreamName, context.xRayTraceId, context.getRemainingTimeInMillis(), console.fatal, awslambda].map((v) => typeof v)",
				"[process.env._X_AMZN_TRACE_ID.slice(0, 7), process.cwd(), __filename]")
			p.compare(t, p.create(t, runtime, "app.handler", "app.js", "exports.handler = (event) => eval(event)"),
				"setTimeout(() => {}, 1), undefined", "throw new Error('at once')", "({ then: (resolve) => { resolve(5); return Promise.resolve() } })")
			const ok = "async () => 'ok'"
			for _, c := range [][]string{
				{"app.handler", "app.js", "require('absent')"},
				{"app.handler", "app.mjs", "import 'absent'"},
				{"app.handler", "app.js", "("},
				{"app.handler", "app.js", "null.x"},
				{"app.handler", "app.js", "exports.other = 1"},
				{"app.handler", "app.js", "exports.handler = 1"},
				{"app.handler", "other.js", "1"},
				{"a/app.api.get", "a/app.cjs", "exports.api = { get: " + ok + " }"},
				{"app.handler", "app.js", "exports.handler = " + ok, "app.mjs", "export const handler = async () => 'second'"},
				{"app.handler", "app.js", "export const handler = await (" + ok + ")", "package.json", `{"type": "module"}`},
				{"wrapper.handler", "node_modules/wrapper/index.js", "exports.handler = " + ok},
			} {
				p.compare(t, p.create(t, runtime, c[0], c[1:]...), fmt.Sprint(c))
			}
		})
	}
	// The older client drops this value. Runnel keeps it for every runtime.
	p.compare(t, p.create(t, "nodejs24.x", "app.handler", "app.js", "exports.handler = (event) => event"), "not a promise")
	p.compare(t, p.create(t, "nodejs22.x", "app.handler", "app.js", "exports.handler = (event, context, callback) => eval(event)"),
		"callback(null, 1)", "callback()", "callback('no')", "callback(new Error('no'), 1)", "callback(0)", "callback(null, 1); callback(null, 2)",
		"callback(null, 1); context.succeed(2)", "context.succeed(1); context.fail('late')", "context.fail()", "context.fail({})", "context.done(null, 3)",
		"setTimeout(() => {}, 1); 4", "{ const r = []; setTimeout(() => r.push('waited'), 20); callback(null, r) }",
		"{ const r = []; setTimeout(() => r.push('waited'), 20); callback(null, r); Promise.resolve(6) }", "Promise.resolve(7)",
		// The newer client only exits after these two. Runnel reports the error for every runtime.
		"setImmediate(() => { throw new TypeError('late') })", "Promise.reject(new Error('lost')); setTimeout(() => {}, 9999)",
		"context.callbackWaitsForEmptyEventLoop = false; setInterval(() => {}, 1000); callback(null, 8)")
}
