//go:build real

package helm

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// cluster is a Kubernetes control plane on loopback. It has no nodes and runs no
// containers: the tests report the readiness of pods, as a kubelet would.
type cluster struct {
	bin, dir string
}

func startCluster(t *testing.T) *cluster {
	t.Helper()
	bin, err := filepath.Abs("../../../bin/real/helm/bin")
	check(t, err)
	if _, err := os.Stat(filepath.Join(bin, "helm")); err != nil {
		t.Fatal("Helm is not installed: run test/real/helm/install.sh")
	}
	c := &cluster{bin: bin, dir: t.TempDir()}
	etcd, peer, api := "http://127.0.0.1:"+freePort(t), "http://127.0.0.1:"+freePort(t), freePort(t)
	check(t, os.WriteFile(filepath.Join(c.dir, "tokens"), []byte("dummy,admin,1,system:masters\n"), 0o600))
	check(t, os.WriteFile(filepath.Join(c.dir, "kubeconfig"), fmt.Appendf(nil, `
clusters: [{name: test, cluster: {server: "https://127.0.0.1:%s", certificate-authority: apiserver.crt}}]
users: [{name: test, user: {token: dummy}}]
contexts: [{name: test, context: {cluster: test, user: test}}]
current-context: test
`, api), 0o600))
	c.start(t, "etcd", "--listen-client-urls", etcd, "--advertise-client-urls", etcd,
		"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", "default="+peer)
	c.start(t, "kube-apiserver", "--etcd-servers", etcd, "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1", "--secure-port", api,
		"--endpoint-reconciler-type=none", "--cert-dir=.", "--token-auth-file=tokens", "--service-cluster-ip-range=10.0.0.0/24",
		"--service-account-issuer=test", "--service-account-key-file=apiserver.key", "--service-account-signing-key-file=apiserver.key")
	testenv.Within(t, 2*time.Minute, "the API server is ready", func() error {
		_, err := c.try(t, "kubectl", "get", "--raw", "/readyz")
		return err
	})
	c.start(t, "kube-controller-manager", "--kubeconfig=kubeconfig", "--secure-port=0", "--leader-elect=false", "--controllers=statefulset,serviceaccount")
	return c
}

func (c *cluster) command(t *testing.T, program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(t.Context(), filepath.Join(c.bin, program), args...)
	cmd.Dir, cmd.Env = c.dir, []string{"HOME=" + c.dir, "KUBECONFIG=" + filepath.Join(c.dir, "kubeconfig")}
	return cmd
}

// start runs a server until the test ends.
func (c *cluster) start(t *testing.T, program string, args ...string) {
	t.Helper()
	var log strings.Builder
	cmd := c.command(t, program, args...)
	cmd.Stderr = &log
	check(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Wait() // the end of the test's context kills it
		if t.Failed() {
			t.Logf("%s ended with:\n%s", program, log.String()[max(0, log.Len()-1000):])
		}
	})
}

func (c *cluster) try(t *testing.T, program string, args ...string) (string, error) {
	out, err := c.command(t, program, args...).CombinedOutput()
	return string(out), err
}

func (c *cluster) run(t *testing.T, program string, args ...string) string {
	t.Helper()
	out, err := c.try(t, program, args...)
	if err != nil {
		t.Fatalf("%s %q: %v\n%s", program, args, err, out)
	}
	return out
}

func freePort(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	defer func() { check(t, l.Close()) }()
	return fmt.Sprint(l.Addr().(*net.TCPAddr).Port)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
