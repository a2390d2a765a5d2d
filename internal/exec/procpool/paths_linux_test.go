package procpool

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/internal/exec/sandbox"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

func needViews(t *testing.T) {
	if err := sandbox.CheckViews(); err != nil {
		testenv.Missing(t, "mount namespaces ("+err.Error()+")", "allow user namespaces, or run the test as root")
	}
}

func forbidViews(x *fixture) { x.limits.checkViews = func() error { return errors.New("forbidden") } }

func dirInTmp(t *testing.T) string {
	dir, err := os.MkdirTemp("/tmp", "runnel-test-")
	must(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}

func TestLambdaPaths(t *testing.T) {
	needViews(t)
	machine := dirInTmp(t)
	x := newFixture(t, Config{Dir: filepath.Join(machine, "functions")})
	f, other := x.evaluator(), x.evaluator()
	x.expect(f, "__file__, os.getcwd(), os.environ['LAMBDA_TASK_ROOT'], os.listdir('/var/task')", "", `["/var/task/app.py", "/var/task", "/var/task", ["app.py"]]`)
	x.expect(f, "os.makedirs('"+machine+"/own'), use('tempfile').gettempdir()", "", `"/tmp"`)
	x.expect(f, "os.listdir('"+machine+"')", "", `["own"]`)
	x.expect(other, "os.path.exists('"+machine+"')", "", "false")
	if _, err := os.Stat(machine + "/own"); err == nil {
		t.Error("the function wrote to the machine's /tmp")
	}
	// Handlers often download a program, or copy one out of their code, and make it executable.
	x.value(f, "use('pathlib').Path('/tmp/tool').write_text('#!/bin/sh\\necho ran'), os.chmod('/tmp/tool', 0o755), os.utime('/tmp/tool', (5, 5))")
	x.expect(f, "use('subprocess').check_output('/tmp/tool'), os.stat('/tmp/tool').st_mtime", "", `["ran\n", 5.0]`)
	x.value(f, "open(use('shutil').copy(__file__, '/tmp'), 'a').close()")
	for _, event := range []string{"open('/var/task/new', 'w')", "os.chmod(__file__, 0o700)", "os.mkdir('/var/new')", "os.utime(0)"} {
		x.expect(f, event, HandlerError, "Read-only file system")
	}
	if got := x.expect(f, "open('/tmp/absent')", HandlerError, "No such file"); strings.Contains(string(got.Payload), tmpHint) {
		t.Errorf("a function with a private /tmp got the hint: %s", got.Payload)
	}
	f = x.evaluator()
	f.ScratchMB = 1
	x.expect(f, "open('/tmp/large', 'wb').write(bytes(2<<20))", HandlerError, "File too large")
	x.expect(f, "[open(f'/tmp/{i}', 'wb').write(os.urandom(1<<19)) for i in range(3)], time.sleep(600)", LimitExceeded, "StorageLimitExceeded")
}

func TestInterpreterInTmp(t *testing.T) {
	needViews(t)
	needProgram(t, "python3")
	dir := dirInTmp(t)
	if out, err := exec.Command("python3", "-m", "venv", "--without-pip", dir+"/v1").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	must(t, errors.Join(os.Symlink("v1", dir+"/current"), os.WriteFile(dir+"/secret", nil, 0o600)))
	x := newFixture(t, Config{Runtimes: []string{"python*=" + dir + "/current/bin/python"}})
	f := x.evaluator()
	x.expect(f, "sys.prefix", "", dir+"/current")
	x.expect(f, "os.path.exists('"+dir+"/secret')", "", "false")
	x.expect(f, "open(sys.prefix + '/lib/new', 'w')", HandlerError, "Read-only file system")
	x.expect(f, "open(sys.prefix + '/pyvenv.cfg', 'a')", HandlerError, "Read-only file system")
	must(t, x.Close())
	if _, err := os.Stat(dir + "/v1/pyvenv.cfg"); err != nil {
		t.Errorf("deleting the function's /tmp damaged the interpreter: %v", err)
	}
}

func TestHintsWithoutLambdaPaths(t *testing.T) {
	if !sandbox.RestrictsFiles() {
		testenv.Missing(t, "Landlock", "use Linux 5.13 or later with Landlock enabled")
	}
	dir := dirInTmp(t)
	x := newFixture(t, Config{Dir: dir + "/functions"})
	forbidViews(x)
	f := x.evaluator()
	x.expect(f, "open('"+dir+"/out', 'w')", HandlerError, "/out'. "+tmpHint)
	x.expect(f, "open('/var/task/rules')", HandlerError, taskHint)
	if got := x.expect(f, "open(os.environ['TMPDIR'] + '/absent')", HandlerError, "No such file"); strings.Contains(string(got.Payload), tmpHint) {
		t.Errorf("a function that uses $TMPDIR got the hint: %s", got.Payload)
	}
	x.expect(x.function(nodejs, "app.js", "require('fs').mkdirSync('"+dir+"/out')"), "", InitError, tmpHint)
	x.expect(x.function(provided, "bootstrap", "#!/bin/sh\nexec /var/task/main\n"), "", Crashed, taskHint)
	x.awaitOutput(tmpHint)
}
