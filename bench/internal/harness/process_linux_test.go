package harness

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func script(dir, text string) Command {
	return Command{Program: "sh", Args: []string{"script"}, Dir: dir, Files: map[string]string{"script": text}}
}

func TestServersAreMeasuredAndStopped(t *testing.T) {
	for _, code := range []int{0, 3} {
		dir := filepath.Join(t.TempDir(), "new")
		ready := func(context.Context) error {
			_, err := os.Stat(filepath.Join(dir, "ready"))
			return err
		}
		// The shell works for a while first. In a virtual machine, the kernel can book a very short run as stolen time.
		const work = "i=0; while [ $i -lt 50000 ]; do i=$((i+1)); done"
		s, err := Start(t.Context(), ready, script(dir, fmt.Sprintf(work+"; trap 'exit %d' TERM; : >ready; while :; do sleep 0.05; done", code)))
		if err != nil {
			t.Fatal(err)
		}
		if used, err := s.Usage(); err != nil || used.CPU <= 0 || used.PeakMemory < 100<<10 {
			t.Errorf("%+v, %v", used, err)
		}
		if err := s.Stop(); (err != nil) != (code != 0) {
			t.Errorf("exit code %d: %v", code, err)
		}
	}
}

func TestStartReportsTheOutputOfAFailedServer(t *testing.T) {
	never := func(context.Context) error { return errors.New("not yet") }
	_, err := Start(t.Context(), never, script(t.TempDir(), "exec sleep 600"), script(t.TempDir(), "echo no space >&2; exit 4"))
	if err == nil || !strings.Contains(err.Error(), "exit status 4\nno space") {
		t.Errorf("got %v", err)
	}
}

func TestMetricsAreSummedOverNodesAndLabels(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, "# HELP puts Records put.\nputs{kind=\"a b\"} 1\nputs{kind=\"c\"} 2e3\nputs_failed 5\n")
	}))
	defer node.Close()
	addr := node.Listener.Addr().String()
	got, err := (&Runnel{Admin: []string{addr, addr}}).Metrics(t.Context())
	if err != nil || len(got) != 2 || got["puts"] != 4002 || got["puts_failed"] != 10 {
		t.Errorf("%v, %v", got, err)
	}
}
