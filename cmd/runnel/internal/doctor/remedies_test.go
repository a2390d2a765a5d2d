package doctor

import (
	"io"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	commands "github.com/runnel-io/runnel/cmd/runnel/internal/local"
)

// problemsWith returns the warnings and failures for flags, of which a later one overrides an earlier one.
func problemsWith(t *testing.T, flags string) []Finding {
	t.Helper()
	set := map[string]string{"data-dir": "data"}
	for pair := range slices.Chunk(strings.Fields(flags), 2) {
		set[strings.TrimPrefix(pair[0], "--")] = pair[1]
	}
	m := sound()
	m.Now = time.Now
	return slices.DeleteFunc(Configuration(settings(t, set), m), func(f Finding) bool { return f.Result == OK })
}

// remedyFor returns the remedy of the first finding that mentions problem.
func remedyFor(t *testing.T, flags, problem string) string {
	t.Helper()
	all := problemsWith(t, flags)
	i := slices.IndexFunc(all, func(f Finding) bool { return strings.Contains(f.Seen, problem) })
	if i < 0 {
		t.Fatalf("no finding %q in %+v", problem, all)
	}
	return all[i].Do
}

// runCert runs the "runnel cert" command that text quotes, for a node named "one".
func runCert(t *testing.T, text string) {
	t.Helper()
	quoted := regexp.MustCompile(`"runnel cert ([^"]+)"`).FindStringSubmatch(text)
	if quoted == nil {
		t.Fatalf("no command in %q", text)
	}
	cmd := commands.Cert(cli.Stdio{Out: io.Discard})
	cmd.SetArgs(strings.Fields(strings.NewReplacer("NAME...", "one", "NAME", "one", "NEW_DIR", "new").Replace(quoted[1])))
	if err := cmd.ExecuteContext(t.Context()); err != nil {
		t.Fatalf("%s: %v", quoted[0], err)
	}
}

const (
	peerTLS  = " --peer-ca certs/node-ca.crt --peer-cert certs/node-one.crt --peer-key certs/node-one.key"
	grpcTLS  = " --grpc-tls-cert certs/server-one.crt --grpc-tls-key certs/server-one.key"
	httpTLS  = " --http-tls-cert certs/server-one.crt --http-tls-key certs/server-one.key"
	clientCA = " --grpc-tls-client-ca certs/ca.crt"
)

func TestRemediesForSettings(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("PATH", t.TempDir())
	runCert(t, `"runnel cert cluster one"`)
	const bootstrap, uploads = "--join localhost:7072 --bootstrap-expect ", "--function-uploads on"
	for _, c := range []struct{ flags, problem, remedy, added string }{
		{bootstrap + "1", "less than the replication factor", "bootstrap with 3 nodes", "--bootstrap-expect 3"},
		{bootstrap + "1", "less than the replication factor", "set --replication 1", "--replication 1"},
		{bootstrap + "2", "less than the replication factor", "set --replication 1", "--replication 1"},
		{bootstrap + "4 --replication 5", "less than the replication factor", "set --replication 3", "--replication 3"},
		{bootstrap + "4", "an even number", "an odd number", "--bootstrap-expect 5"},
		{"--join two:7072", "--peer is advertised", "set --peer", "--peer one:7072"},
		{"--join two:7072", "--grpc is advertised", "--advertise-grpc", "--advertise-grpc one:7070"},
		{"--data-dir certs/ca.crt", "not a directory", "--data-dir", "--data-dir other"},
		{"--peer one:7072", "peer traffic is unencrypted", "--peer-ca, --peer-cert and --peer-key", peerTLS},
		{"--auth strict", "without peer certificates", "--peer-ca, --peer-cert and --peer-key", peerTLS},
		{"--grpc one:7070", "without TLS", "--grpc-tls-cert and --grpc-tls-key", grpcTLS},
		{"--http one:4567", "without TLS", "--http-tls-cert and --http-tls-key", httpTLS},
		{"--http one:4567", "can read and write all data", "--auth strict", "--auth strict"},
		{"--auth strict", "without an audit log", "--audit-log", "--audit-log audit"},
		{"--auth strict" + grpcTLS, "only with access keys", "--grpc-tls-client-ca", clientCA},
		{"--pprof on --admin one:7071", "--pprof exposes", "turn off --pprof", "--pprof off"},
		{"--pprof on --admin one:7071", "--pprof exposes", "--admin to a loopback address", "--admin localhost:7071"},
		{grpcTLS + " --grpc-tls-key certs/ca.key", "--grpc-tls-cert:", "a matching certificate and key", grpcTLS},
		{grpcTLS + " --grpc-tls-key absent", "--grpc-tls-key:", "an existing file", grpcTLS},
		{peerTLS + " --peer-ca certs/ca.key", "--peer-ca:", "the CA certificate", peerTLS},
		{uploads, "every client can run code", "--auth strict", "--auth strict"},
		{uploads, "can act as an operator", "--local-operators off and peer certificates", "--local-operators off" + peerTLS},
		{uploads + " --function-runtime shell=absent", "--function-runtime", "correct the command", "--function-runtime shell=/bin/sh"},
	} {
		t.Run(c.problem, func(t *testing.T) {
			if got := remedyFor(t, c.flags, c.problem); !strings.Contains(got, c.remedy) {
				t.Errorf("the remedy is %q, want %q", got, c.remedy)
			}
			for _, f := range problemsWith(t, c.flags+" "+c.added) {
				if strings.Contains(f.Seen, c.problem) {
					t.Errorf("with %s: %+v", c.added, f)
				}
			}
		})
	}
}

func TestRemediesForCertificates(t *testing.T) {
	const allTLS = peerTLS + grpcTLS + httpTLS + clientCA
	newFiles := strings.ReplaceAll(allTLS, "certs/", "new/")
	for _, c := range []struct {
		problem      string
		ageDays      int
		flags, added string
	}{
		{"--peer-cert expires", 340, "", ""},
		{"--grpc-tls-cert expired", 370, "", ""},
		{"--peer-ca expires", 3640, "", newFiles},
		{"--grpc-tls-client-ca expired", 3660, "", newFiles},
		{"is not valid for other", 0, " --advertise-grpc other:7070", ""},
		{"other nodes will reject", 0, " --peer-cert certs/server-one.crt --peer-key certs/server-one.key", " --peer-cert new/node-one.crt --peer-key new/node-one.key"},
	} {
		t.Run(c.problem, func(t *testing.T) {
			t.Chdir(t.TempDir())
			synctest.Test(t, func(t *testing.T) {
				runCert(t, `"runnel cert cluster one"`)
				time.Sleep(time.Duration(c.ageDays) * 24 * time.Hour)
				runCert(t, remedyFor(t, allTLS+c.flags, c.problem))
				expect(t, problemsWith(t, allTLS+c.flags+c.added))
			})
		})
	}
}

func TestRemedyForAReadableKey(t *testing.T) {
	t.Chdir(t.TempDir())
	runCert(t, `"runnel cert cluster one"`)
	if err := os.Chmod("certs/node-one.key", 0o644); err != nil {
		t.Fatal(err)
	}
	chmod := remedyFor(t, peerTLS, "has access to --peer-key")
	if out, err := exec.CommandContext(t.Context(), "sh", "-c", chmod).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", chmod, err, out)
	}
	expect(t, problemsWith(t, peerTLS))
}
