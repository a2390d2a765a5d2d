package function

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/runnel-io/runnel/delivery/processing"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// asFunction has this program be a function.
const asFunction = "RUNNEL_TEST_FUNCTION"

func TestMain(m *testing.M) {
	var err error
	switch dir := os.Getenv(asNode); {
	case os.Getenv(asFunction) != "":
		err = serve()
	case dir != "":
		err = callOnce(dir)
	default:
		os.Exit(m.Run())
	}
	if err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
}

// serve is a function that does as each event says.
func serve() error {
	root := "http://" + os.Getenv("AWS_LAMBDA_RUNTIME_API") + "/2018-06-01/runtime/"
	for {
		resp, err := http.Get(root + "invocation/next")
		if err != nil {
			return err
		}
		event, err := io.ReadAll(resp.Body)
		if err != nil {
			return err
		}
		id, what, answer := resp.Header.Get("Lambda-Runtime-Aws-Request-Id"), "/response", string(event)
		switch string(event) {
		case "pid":
			answer = fmt.Sprint(os.Getpid())
		case "env":
			answer = strings.Join(os.Environ(), "\n")
		case "arn":
			answer = resp.Header.Get("Lambda-Runtime-Invoked-Function-Arn")
		case "deadline":
			answer = resp.Header.Get("Lambda-Runtime-Deadline-Ms")
		case "fail":
			what = "/error"
		case "die":
			return fmt.Errorf("as it was told")
		case "hang":
			select {}
		case "large":
			answer = strings.Repeat("x", processing.MostBytes+1)
		}
		sent, err := http.Post(root+"invocation/"+id+what, "application/json", strings.NewReader(answer))
		if err != nil {
			return err
		}
		_ = sent.Body.Close()
	}
}

// output is a log that many may write to.
type output struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (o *output) Write(b []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.b.Write(b)
}

func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.b.String()
}

// program puts a shell script where a function is.
func program(t *testing.T, file, script string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte("#!/bin/sh\n"+script+"\n"), 0o755); err != nil {
		t.Fatal(err)
	}
}

func open(t *testing.T, dir string, timeout time.Duration) (*Directory, *output) {
	t.Helper()
	log := &output{}
	d, err := Open(Config{Dir: dir, Region: "eu-west-1", Timeout: timeout, Logger: slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelDebug}))})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := d.Close(); err != nil {
			t.Error(err)
		}
	})
	return d, log
}

func self(t *testing.T) string {
	t.Helper()
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	return "export " + asFunction + "=1; exec " + program
}

func TestProcess(t *testing.T) {
	t.Setenv("AWS_SECRET_ACCESS_KEY", "hidden")
	dir := t.TempDir()
	program(t, filepath.Join(dir, "upper", "bootstrap"), self(t))
	d, log := open(t, dir, time.Minute)
	call := func(event string) (string, error) {
		answer, err := d.Invoke(t.Context(), theFunction, []byte(event))
		return string(answer), err
	}
	first, err := call("pid")
	if err != nil {
		t.Fatal(err)
	}
	for event, want := range map[string]string{"pid": first, `{"a":1}`: `{"a":1}`, "arn": theFunction.ARN} {
		if got, err := call(event); got != want || err != nil {
			t.Errorf("%s: %q, %v, want %q", event, got, err, want)
		}
	}
	elsewhere := theFunction // the same process serves other accounts, regions and aliases
	elsewhere.ARN = "arn:aws:lambda:us-east-2:111122223333:function:upper"
	if got, err := d.Invoke(t.Context(), elsewhere, []byte("arn")); string(got) != elsewhere.ARN || err != nil {
		t.Errorf("the function was invoked as %q, %v, want %q", got, err, elsewhere.ARN)
	}
	if env, err := call("env"); err != nil || strings.Contains(env, "hidden") || !strings.Contains(env, "AWS_REGION=eu-west-1") {
		t.Errorf("environment %s, %v", env, err)
	}
	for _, event := range []string{"fail", "large"} { // the process goes on
		if _, err := call(event); codeOfError(err) != processing.CodeFailed {
			t.Errorf("%s: %v", event, err)
		}
		if pid, err := call("pid"); pid != first || err != nil {
			t.Errorf("after %s the process is %s, %v, and not %s", event, pid, err, first)
		}
	}
	if _, err := call("die"); err == nil {
		t.Error("a process that ended has answered")
	}
	if pid, err := call("pid"); pid == first || err != nil {
		t.Errorf("no new process: %s, %v", pid, err)
	}
	if !strings.Contains(log.String(), "as it was told") {
		t.Errorf("the log has no output: %s", log)
	}
}

func TestProgramIsUnconfined(t *testing.T) {
	dir, outside := t.TempDir(), filepath.Join(t.TempDir(), "written")
	program(t, filepath.Join(dir, "upper"), "echo started; pwd >"+outside+"; "+self(t))
	d, log := open(t, dir, time.Hour)
	deadline := time.Now().Add(time.Minute)
	ctx, cancel := context.WithDeadline(t.Context(), deadline)
	defer cancel()
	for event, want := range map[string]string{"": "", "deadline": fmt.Sprint(deadline.UnixMilli())} {
		if got, err := d.Invoke(ctx, theFunction, []byte(event)); string(got) != want || err != nil {
			t.Errorf("%q: %q, %v, want %q", event, got, err, want)
		}
	}
	if text, err := os.ReadFile(outside); !strings.HasSuffix(string(text), dir+"\n") {
		t.Errorf("the program wrote %q: %v", text, err)
	}
	if text := log.String(); !strings.Contains(text, "function=upper text=started") || strings.Contains(text, "RequestId") {
		t.Errorf("the log has %s", text)
	}
}

func TestChangedProgramGetsNewProcesses(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "upper")
	program(t, file, self(t))
	d, _ := open(t, dir, time.Minute)
	old, err := d.Invoke(t.Context(), theFunction, []byte("pid"))
	program(t, file, "exit 3")
	if err := errors.Join(err, os.Chtimes(file, time.Time{}, time.Unix(1, 0))); err != nil {
		t.Fatal(err)
	}
	const want = "the function exited (exit status 3); its output is in the node's log at level debug"
	if _, err := d.Invoke(t.Context(), theFunction, nil); fmt.Sprint(err) != want || alive(t, string(old)) {
		t.Errorf("got %v; the old process is alive: %v", err, alive(t, string(old)))
	}
}

// A function that hangs is ended with what it has started, and so is everything at the end.
func TestProcessesEnd(t *testing.T) {
	dir := t.TempDir()
	children := filepath.Join(dir, "children")
	program(t, filepath.Join(dir, "upper"), "sleep 1000 & echo $! >>"+children+"; "+self(t))
	d, _ := open(t, dir, 2*time.Second)
	if _, err := d.Invoke(t.Context(), theFunction, []byte("hang")); codeOfError(err) != processing.CodeTimedOut {
		t.Fatal(err)
	}
	d.cfg.Timeout = time.Minute // the next call includes the start of a process
	if _, err := d.Invoke(t.Context(), theFunction, []byte("{}")); err != nil {
		t.Fatal(err)
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := d.Invoke(t.Context(), theFunction, []byte("{}")); err == nil {
		t.Error("a function runs after the end")
	}
	text, err := os.ReadFile(children)
	if err != nil {
		t.Fatal(err)
	}
	pids := strings.Fields(string(text))
	if len(pids) != 2 {
		t.Fatalf("children %q", pids)
	}
	for _, pid := range pids {
		testenv.Eventually(t, "process "+pid+" has ended", func() bool { return !alive(t, pid) })
	}
}

func alive(t *testing.T, pid string) bool {
	t.Helper()
	var n int
	if _, err := fmt.Sscan(pid, &n); err != nil {
		t.Fatal(err)
	}
	if stat, err := os.ReadFile("/proc/" + pid + "/stat"); err == nil && strings.Contains(string(stat), ") Z ") {
		return false // nobody has asked for its end yet
	}
	return syscall.Kill(n, 0) == nil
}

func TestNoSuchFunction(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "upper"), []byte("no program"), 0o644); err != nil {
		t.Fatal(err)
	}
	d, _ := open(t, dir, time.Minute)
	if _, err := d.Invoke(t.Context(), theFunction, nil); d.Has(theFunction) || codeOfError(err) != processing.CodeNoFunction {
		t.Errorf("has %v, %v", d.Has(theFunction), err)
	}
	if all := (First{d}); all.Has(theFunction) {
		t.Error("it is found")
	}
	if _, err := Open(Config{Dir: filepath.Join(dir, "none")}); err == nil {
		t.Error("a directory that is not there is taken")
	}
}

// A handler that was written for AWS Lambda runs as it is, with Amazon's runtime client for
// Python.
func TestPythonHandler(t *testing.T) {
	testenv.IntegrationOnly(t)
	python := os.Getenv("RUNNEL_LAMBDA_PYTHON")
	if python == "" {
		python = "python3"
	}
	if err := exec.Command(python, "-c", "import awslambdaric").Run(); err != nil {
		testenv.Missing(t, "awslambdaric", "set RUNNEL_LAMBDA_PYTHON to a Python that has it (pip install awslambdaric)")
	}
	dir := t.TempDir()
	program(t, filepath.Join(dir, "upper", "bootstrap"), "exec "+python+" -m awslambdaric app.handler")
	handler, err := os.ReadFile("testdata/app.py")
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "upper", "app.py"), handler, 0o644); err != nil {
		t.Fatal(err)
	}
	d, log := open(t, dir, time.Minute)
	answer, err := d.Invoke(t.Context(), theFunction, []byte(`{"invocationId": "i", "records": [{"recordId": "1", "data": "YQ=="}, {"recordId": "2", "data": ""}]}`))
	const want = `{"records": [{"recordId": "1", "result": "Ok", "data": "QQ=="}, {"recordId": "2", "result": "Dropped", "data": ""}]}`
	if err != nil || string(answer) != want {
		t.Errorf("got %s, %v, want %s\n%s", answer, err, want, log)
	}
	if _, err := d.Invoke(t.Context(), theFunction, []byte(`{}`)); codeOfError(err) != processing.CodeFailed || !strings.Contains(err.Error(), "KeyError") {
		t.Errorf("a handler that raises: %v", err)
	}
}
