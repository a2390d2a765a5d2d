package procpool

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"testing/fstest"
)

func TestLambdaVariables(t *testing.T) {
	x := newFixture(t, Config{})
	f := x.evaluator()
	const trace = "os.environ['_X_AMZN_TRACE_ID'].encode()"
	first := x.expect(f, trace, "", "").Payload
	if !regexp.MustCompile(`^Root=1-[0-9a-f]{8}-[0-9a-f]{24};Parent=[0-9a-f]{16};Sampled=0$`).Match(first) || string(first) == string(x.expect(f, trace, "", "").Payload) {
		t.Errorf("the trace header %s is malformed or repeated", first)
	}
	x.expect(f, "os.environ['AWS_SESSION_TOKEN'], context.log_stream_name[10:20]", "", `["function", "/[$LATEST]"]`)
	f = x.evaluator()
	f.Environment = map[string]string{"AWS_ACCESS_KEY_ID": "own"}
	x.expect(f, "[os.environ['AWS_SESSION_TOKEN']]", "", `[""]`)

	x = newFixture(t, Config{StrictAuth: true})
	f = x.evaluator()
	f.Environment = map[string]string{"LAMBDA_RUNTIME_DIR": "/own"}
	must(t, x.Check(f))
	x.expect(f, "os.environ['AWS_SESSION_TOKEN'], os.environ['LAMBDA_RUNTIME_DIR']", "", `["", "/own"]`)
}

func TestInstalledSDKs(t *testing.T) {
	data := t.TempDir()
	t.Setenv("XDG_DATA_HOME", data)
	must(t, os.CopyFS(filepath.Join(data, "runnel-sdk"), fstest.MapFS{
		"python/installed.py":                          {Data: []byte("name = 'installed'")},
		"nodejs-v2/node_modules/older/index.js":        {Data: []byte("module.exports = 2")},
		"nodejs/package.json":                          {Data: []byte("{}")},
		"nodejs/node_modules/@scope/dual/package.json": {Data: []byte(`{"exports": {"./part": {"import": "./a.mjs", "require": "./a.cjs"}}}`)},
		"nodejs/node_modules/@scope/dual/a.mjs":        {Data: []byte("export default 'esm'")},
		"nodejs/node_modules/@scope/dual/a.cjs":        {Data: []byte("module.exports = 'cjs'")},
		"nodejs/node_modules/both/index.js":            {Data: []byte("module.exports = 'installed'")},
	}))
	x := newFixture(t, Config{})
	f := x.evaluator()
	f.Environment = map[string]string{"PYTHONPATH": "/var/task/vendor"}
	x.expect(f, "use('installed').name", "", "installed")

	f = x.function(nodejs, "app.js", "exports.handler = require('lib/run')", "lib/fee.js", "module.exports = 3", "node_modules/both/index.js", "module.exports = 'own'",
		"lib/run.js", "module.exports = async (name) => [require(name), (await import(name)).default]")
	for name, want := range map[string]string{"@scope/dual/part": `["cjs","esm"]`, "both": `["own","own"]`, "lib/fee.js": "[3,3]"} {
		x.expect(f, name, "", want)
	}
	x.expect(f, "older", HandlerError, "Cannot find module")
	x.expect(f, "@aws-sdk/client-absent", HandlerError, sdkHint)
	f = x.function("nodejs16.x", "app.mjs", "import version from 'older'; export const handler = async () => version")
	x.expect(f, "", "", "2")

	// Without a view, the function finds the package.json beside the modules, but may not read it.
	x = newFixture(t, Config{})
	x.limits.checkViews = func() error { return errors.ErrUnsupported }
	f = x.function(nodejs, "app.mjs", "import kind from '@scope/dual/part'; export const handler = async () => kind")
	x.expect(f, "", "", `"esm"`)
}
