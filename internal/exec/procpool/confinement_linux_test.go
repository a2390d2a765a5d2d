package procpool

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/internal/exec/sandbox"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

func TestConfinement(t *testing.T) {
	t.Run("with a view", func(t *testing.T) { needViews(t); checkConfinement(t, true) })
	t.Run("without", func(t *testing.T) { checkConfinement(t, false) })
}

func checkConfinement(t *testing.T, view bool) {
	if !sandbox.RestrictsFiles() {
		testenv.Missing(t, "Landlock", "use Linux 5.13 or later with Landlock enabled")
	}
	t.Setenv("CANARY", "secret")
	// A view would hide these files from the function if they were in /tmp, with or without Landlock.
	outside, err := os.MkdirTemp("/var/tmp", "runnel-test-")
	must(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(outside) })
	shared := filepath.Join(outside, "shared")
	must(t, os.Mkdir(shared, 0o700))
	public, key, private := filepath.Join(shared, "model"), filepath.Join(shared, "key"), filepath.Join(outside, "private")
	for _, path := range []string{public, key, private} {
		must(t, os.WriteFile(path, []byte("contents"), 0o600))
	}
	must(t, os.Symlink(key, filepath.Join(shared, "link")))
	before, err := os.Stat(private)
	must(t, err)
	daemon, err := net.Listen("unix", filepath.Join(shared, "s"))
	must(t, err)
	defer daemon.Close()
	bystander := exec.Command("sleep", "600")
	must(t, bystander.Start())
	defer func() { _, _ = bystander.Process.Kill(), bystander.Wait() }()
	endpoint := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "hello") }))
	defer endpoint.Close()

	x := newFixture(t, Config{Dir: filepath.Join(outside, "functions"), Readable: []string{shared}, Hidden: []string{"", key}, Endpoint: func(bool) string { return endpoint.URL }})
	if !view {
		forbidViews(x)
	}
	f, other := x.evaluator(), x.evaluator()
	x.value(other, "0")
	first := x.processes[0]
	fill := strings.NewReplacer("<shared>", shared, "<private>", private, "<pid>", fmt.Sprint(bystander.Process.Pid),
		"<tmp>", x.value(f, "os.environ['TMPDIR']"), "<other code>", strconv.Quote(first.code.dir+"/app.py"),
		"<other tmp>", strconv.Quote(first.scratch), "<other api>", x.value(other, "os.environ['AWS_LAMBDA_RUNTIME_API']")).Replace

	for _, event := range []string{
		"open('<private>')", "open('<shared>/key')", "open('<shared>/link')", "open(<other code>)", "os.listdir(<other tmp>)",
		"open('/proc/<pid>/cmdline')", "os.kill(<pid>, 0)", "os.setpriority(os.PRIO_PROCESS, <pid>, 19)",
		"use('resource').prlimit(<pid>, use('resource').RLIMIT_NOFILE, (1, 1))",
		"use('subprocess').run('true', start_new_session=True)", "os.setpgid(0, 0)",
	} {
		x.expect(f, fill(event), HandlerError, "PermissionError")
	}
	for _, event := range []string{"open('<shared>/model', 'w')", "os.truncate('<private>', 0)", "os.remove('<private>')", "open(__file__, 'w')"} {
		x.expect(f, fill(event), HandlerError, map[bool]string{false: "PermissionError", true: "Read-only file system"}[view])
	}
	x.expect(f, fill("os.link('<private>', <tmp> + '/link')"), HandlerError, "Errno")
	x.expect(f, fill("socket.socket(socket.AF_UNIX).connect('<shared>/s')"), HandlerError, "not supported")
	for _, event := range []string{"os.chmod('<private>', 0o777)", "os.utime('<private>', (1, 1))"} {
		x.expect(f, fill(event), map[bool]Failure{true: HandlerError}[view], "")
	}
	if after, err := os.Stat(private); err != nil || after.Mode() != before.Mode() || !after.ModTime().Equal(before.ModTime()) {
		t.Errorf("the function changed a file outside its directory: %+v, %v", after, err)
	}

	// Only the owner of a Runtime API gets an HTTP response from it.
	request := fill("use('urllib.request').urlopen('http://' + <other api>)")
	x.expect(other, request, HandlerError, "HTTPError")
	if result := x.expect(f, request, HandlerError, ""); strings.Contains(string(result.Payload), "HTTPError") {
		t.Errorf("a function reached another's Runtime API: %s", result.Payload)
	}

	for event, want := range map[string]string{
		"'CANARY' in os.environ":        "false",
		"open('<shared>/model').read()": "contents",
		"use('urllib.request').urlopen(os.environ['AWS_ENDPOINT_URL']).read()":                   "hello",
		"open(use('shutil').copy2('<shared>/model', use('tempfile').mkdtemp())).read()":          "contents",
		"use('pathlib').Path(<tmp>, 'new').touch() or os.path.exists(<tmp> + '/new')":            "true",
		"use('asyncio').run(use('asyncio').to_thread(lambda: 42))":                               "42",
		"use('subprocess').check_output('echo a >/dev/null && echo b >/dev/stdout', shell=True)": "b",
	} {
		x.expect(f, fill(event), "", want)
	}
}

// Each case uses a small fixed amount, and then waits to be stopped.
func TestResourceLimits(t *testing.T) {
	testenv.IntegrationOnly(t)
	x := newFixture(t, Config{})
	x.limits.threads = 4
	f := x.evaluator()
	f.MemoryMB, f.ScratchMB = 48, 1
	for event, want := range map[string]string{
		"b'x' * (64<<20)":              "OutOfMemory",
		"os.fork() or b'x' * (64<<20)": "OutOfMemory",
		"[use('_thread').start_new_thread(time.sleep, (600,)) for _ in range(5)]":                        "ThreadLimitExceeded",
		"[open(use('tempfile').mkdtemp() + '/f', 'wb').write(os.urandom(1<<19)) for _ in range(3)]":      "StorageLimitExceeded",
		"[(f, f.write(os.urandom(1<<19))) for f in [use('tempfile').TemporaryFile() for _ in range(3)]]": "StorageLimitExceeded",
	} {
		x.expect(f, event+", time.sleep(600)", LimitExceeded, want)
	}
}

// state returns the letter for a process's state, and Z for one that is gone.
func state(pid string) string {
	stat, _ := os.ReadFile("/proc/" + pid + "/stat")
	_, rest, _ := strings.Cut(string(stat), ") ")
	return (rest + "Z")[:1]
}

func TestChildrenAreSuspendedAndKilledWithTheFunction(t *testing.T) {
	x := newFixture(t, Config{})
	x.limits.suspendAfter = 0
	f := x.evaluator()
	child := x.value(f, "os.fork() or time.sleep(600)")
	testenv.Eventually(t, "the child is suspended", func() bool { return state(child) == "T" })
	if x.expect(f, "os._exit(1)", Crashed, "exit status 1").ColdStart {
		t.Error("the suspended process was not reused")
	}
	testenv.Eventually(t, "the child is gone", func() bool { return state(child) == "Z" })
}

func TestDeniedPorts(t *testing.T) {
	if !sandbox.RestrictsPorts() {
		testenv.Missing(t, "Landlock's port rules", "use Linux 6.7 or later with Landlock enabled")
	}
	var ports []uint16
	for range 2 {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		must(t, err)
		defer l.Close()
		ports = append(ports, l.Addr().(*net.TCPAddr).AddrPort().Port())
	}
	denied := ports[:1]
	x := newFixture(t, Config{DeniedPorts: func() []uint16 { return denied }})
	f := x.evaluator()
	at := func(i int, event string) string {
		return strings.ReplaceAll(event, "ADDRESS", fmt.Sprintf("('127.0.0.1', %d)", ports[i]))
	}
	const connect = "socket.create_connection(ADDRESS).close()"
	for event, want := range map[string]string{
		connect:                         "PermissionError",
		"socket.socket().bind(ADDRESS)": "PermissionError",
		"socket.socket(proto=262).connect(ADDRESS) # Multipath TCP":         "Protocol not supported",
		"socket.socket().sendto(b'x', socket.MSG_FASTOPEN, ADDRESS)":        "Operation not supported",
		"socket.socket().sendmsg([b'x'], [], socket.MSG_FASTOPEN, ADDRESS)": "Operation not supported",
	} {
		x.expect(f, at(0, event), HandlerError, want)
	}
	x.value(f, "socket.create_server(('127.0.0.1', 0)).close(), socket.socket(type=socket.SOCK_DGRAM).close()")
	x.value(f, at(1, connect))
	denied = ports // a node has joined
	x.expect(f, at(1, connect), HandlerError, "PermissionError")
}
