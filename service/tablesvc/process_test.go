//go:build integration

package tablesvc_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/freeport"
	"github.com/runnel-io/runnel/internal/testenv"
)

// process is a server in its own process, which ends with the test.
type process struct {
	caller
	grpc    string
	command []string
	log     *os.File
	cmd     *exec.Cmd
}

func freeAddr(t testing.TB) string {
	addr, err := freeport.Addr()
	check(t, err)
	return addr
}

func runnelBinary(t testing.TB) string {
	path, err := testenv.Binary(t.TempDir())
	check(t, err)
	return path
}

func startProcess(t testing.TB, addr string, command ...string) *process {
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	check(t, err)
	p := &process{caller: caller{t: t, url: "http://" + addr}, command: command, log: log}
	p.start()
	t.Cleanup(func() {
		p.kill()
		check(t, log.Close())
		if text, _ := os.ReadFile(log.Name()); t.Failed() {
			t.Logf("log of %s:\n%s", addr, text[max(0, len(text)-4000):])
		}
	})
	return p
}

func startRunnel(t testing.TB, command ...string) *process {
	api, grpc := freeAddr(t), freeAddr(t)
	p := startProcess(t, api, append(command, "--data-dir", t.TempDir(), "--http", api, "--grpc", grpc, "--admin", freeAddr(t), "--quotas", "off")...)
	p.grpc = grpc
	return p
}

func (p *process) start() {
	p.cmd = exec.Command(p.command[0], p.command[1:]...)
	p.cmd.Stdout, p.cmd.Stderr = p.log, p.log
	check(p.t, p.cmd.Start())
}

func (p *process) kill() {
	_ = p.cmd.Process.Kill() // fails only if the process has ended
	_ = p.cmd.Wait()         // reports the signal
}

func (p *process) client() *client.Client {
	c, err := client.New(p.grpc)
	check(p.t, err)
	p.t.Cleanup(func() { check(p.t, c.Close()) })
	return c
}

// ensureTable creates a table once the server is up, whatever the outcome of earlier attempts.
func (p *process) ensureTable(name string, keys ...string) {
	p.await("CreateTable", newTable(name, keys...), "ResourceInUseException")
	p.await("DescribeTable", on(name), `"TableStatus":"ACTIVE"`)
}
