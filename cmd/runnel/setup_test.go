package main

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/cmd/runnel/internal/bundle"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
)

// TestDocuments compares the alerts that "cluster init" embeds with the shipped ones. UPDATE_GOLDEN=1 copies them.
func TestDocuments(t *testing.T) {
	t.Parallel()
	const embedded = "internal/clusterdir/alerts.yml"
	shipped := contentsOf(t, "../../deploy/prometheus/alerts.yml")
	if os.Getenv("UPDATE_GOLDEN") != "" {
		noError(t, os.WriteFile(embedded, []byte(shipped), 0o600))
	}
	if contentsOf(t, embedded) != shipped {
		t.Error(embedded + " is out of date: run make generate")
	}
}

func contentsOf(t *testing.T, path ...string) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(path...))
	noError(t, err)
	return string(data)
}

// filesBelow returns the contents of all files below dir, except a lock file.
func filesBelow(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := map[string]string{}
	noError(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() && name != ".lock" {
			files[name] = contentsOf(t, dir, name)
		}
		return err
	}))
	return files
}

func newFile(t *testing.T, name, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), name)
	noError(t, os.WriteFile(file, []byte(text), 0o600))
	return file
}

// clusterFolder is the path of a folder that "cluster init" wrote.
type clusterFolder string

func initFolder(t *testing.T, args ...string) clusterFolder {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "our cluster #1")
	must(t, "", append([]string{"cluster", "init", "--cluster-dir", dir}, args...)...)
	return clusterFolder(dir)
}

func (f clusterFolder) path(name string) string { return filepath.Join(string(f), name) }

func (f clusterFolder) update(t *testing.T, args ...string) outcome {
	t.Helper()
	return call(t, "", append([]string{"cluster", "bundle", "--config", f.path("runnel.conf")}, args...)...)
}

func (f clusterFolder) bundle(t *testing.T, label string) *bundle.Bundle {
	t.Helper()
	b, err := bundle.Decode(strings.NewReader(contentsOf(t, f.path("bundles/"+label+".tar"))))
	noError(t, err)
	return b
}

func (f clusterFolder) install(t *testing.T, host, prefix string, args ...string) outcome {
	t.Helper()
	return call(t, "", append([]string{"cluster", "install", f.path("bundles/" + host + ".tar"), "--prefix", prefix}, args...)...)
}

func wantSuccess(t *testing.T, o outcome) {
	t.Helper()
	if o.code != cli.ExitOK {
		t.Fatalf("%+v", o)
	}
}

func TestClusterInit(t *testing.T) {
	t.Parallel()
	token, secrets := newFile(t, "token", "t0ken"), filepath.Dir(newFile(t, "splunk.json", "{}"))
	f := initFolder(t, "192.0.2.1", "[2001:DB8::0002]", "Three.example.com", "--balancer", "lb.example.com:443,192.0.2.9",
		"--set", "zone@2001:db8::2=rack #2", "--set", "grpc=:7000", "--set", "iceberg-token="+token, "--set", "delivery-secrets="+secrets,
		"--set", "cors-origin=https://a.example,https://b.example", "--environment", newFile(t, "env", "export AWS_SECRET_ACCESS_KEY='a$b'\n"))
	for label, want := range map[string][]string{
		"192.0.2.1":         {"\ngrpc = 192.0.2.1:7000\n", "\njoin = 192.0.2.1:7072,[2001:db8::2]:7072,three.example.com:7072\n"},
		"2001_db8__2":       {"\npeer = [2001:db8::2]:7072\n", "\nzone = \"rack #2\"\n"},
		"three.example.com": {"\nhttp = :4567\nadvertise-http = three.example.com:4567\n"},
	} {
		b := f.bundle(t, label)
		wantText(t, string(b.Files[bundle.Config]), want...)
		cfg, _, err := bundle.LoadConfig(label, b.Files[bundle.Config])
		noError(t, err)
		if cfg.Auth != "strict" || !cfg.RequireStrictAuth || cfg.LocalOperators || cfg.HTTPCert == "" || cfg.GRPCCert == "" || cfg.PeerCA == "" ||
			cfg.Expect != 3 || len(cfg.CORSOrigins) != 2 || (cfg.Zone != "") != (label == "2001_db8__2") || cfg.IcebergToken != "/etc/runnel/files/iceberg-token" {
			t.Errorf("%s: %+v", label, cfg)
		}
		for name, want := range map[string]string{
			"files/iceberg-token": "t0ken", "files/delivery-secrets/splunk.json": "{}",
			bundle.Environment: `AWS_SECRET_ACCESS_KEY="a\$b"` + "\n", bundle.Keyring: contentsOf(t, f.path("keyring.json")),
		} {
			if got := string(b.Files[name]); got != want {
				t.Errorf("%s: %s is %q, want %q", label, name, got, want)
			}
		}
		block, _ := pem.Decode(b.Files["server.crt"])
		server, err := x509.ParseCertificate(block.Bytes)
		noError(t, err)
		noError(t, server.VerifyHostname(b.Host), server.VerifyHostname("lb.example.com"), server.VerifyHostname("192.0.2.9"))
		for _, key := range []string{"ca.key", "node-ca.key"} {
			if strings.Contains(contentsOf(t, f.path("bundles/"+label+".tar")), contentsOf(t, f.path("authorities/"+key))) {
				t.Errorf("%s contains %s", label, key)
			}
		}
	}
	for name := range filesBelow(t, string(f)) {
		info, err := os.Stat(f.path(name))
		noError(t, err)
		if public := slices.Contains([]string{".crt", ".cfg", ".yml"}, filepath.Ext(name)); !public && info.Mode().Perm() != 0o600 {
			t.Errorf("%s has mode %v", name, info.Mode())
		}
	}
	wantText(t, must(t, "", "env", "--config", f.path("runnel.conf")), "AWS_ENDPOINT_URL='https://lb.example.com:443'", f.path("ca.crt"))

	before := filesBelow(t, string(f))
	wantFailure(t, call(t, "", "cluster", "init", "192.0.2.7", "--cluster-dir", string(f)), cli.ExitInUse, "exists")
	if !maps.Equal(before, filesBelow(t, string(f))) {
		t.Error("a second init changed the folder")
	}
}

func TestClusterInitRejectsBadInput(t *testing.T) {
	t.Parallel()
	for args, want := range map[string]string{
		"":                            "specify the nodes",
		"a b":                         "need at least 3 nodes",
		"a b A.":                      "is a node already",
		"10.0.0.256":                  "neither an IP address nor a host name",
		"../a":                        "neither an IP address nor a host name",
		"10.0.0.1:7072":               "without a scheme or port",
		"0.0.0.0":                     "wildcard",
		"127.0.0.1 a b":               "only one is a loopback address",
		"a --balancer a":              "give the balancer another port",
		"a --balancer https://b":      "is a URL",
		"a --balancer b:0":            "no port",
		"a --set quotas":              "write quotas=VALUE",
		"a --set qoutas=on":           `did you mean "quotas"`,
		"a --set quotas=maybe":        `--set quotas: "maybe" is neither on nor off`,
		"a --set tier-local-age=1h":   "require --tier-to",
		"a --set auth=off":            "cannot be set",
		"a --set local-operators=on":  "cannot be set",
		"a --set join=b:1":            "follows from the hosts",
		"a --set zone@b=x":            "b is not one of the nodes",
		"a --set zone=x\nauth=off":    "control character",
		"a --set grpc=:4567":          "are both",
		"a --set grpc=b:1":            "write :PORT",
		"a --set data-dir=data":       "absolute path on the nodes",
		"a --set audit-log=/a.log":    "must own the directory",
		"a --set delivery-to=lake":    "absolute path on the nodes",
		"a --set delivery-to=s4://b":  "unsupported scheme",
		"a --set tier-to=s3://?a=b":   "unknown parameter",
		"a --set delivery-ca=absent":  "no such file",
		"a --set delivery-ca=main.go": "no PEM certificate",
		"a --set keyring=main.go":     "keyring",
		"a --environment absent":      "no such file",
		"a --environment main.go":     "line 1",
	} {
		parent := t.TempDir()
		o := call(t, "", append([]string{"cluster", "init", "--cluster-dir", parent + "/c"}, strings.FieldsFunc(args, func(r rune) bool { return r == ' ' })...)...)
		wantFailure(t, o, cli.ExitUsage, want)
		if left, _ := os.ReadDir(parent); len(left) > 0 {
			t.Errorf("%q left %v", args, left)
		}
	}
}

func TestClusterBundle(t *testing.T) {
	t.Parallel()
	f := initFolder(t, "a", "b", "c", "--set", "quotas=off", "--set", "spark-conf="+newFile(t, "spark.conf", "x y"))
	first, before := f.bundle(t, "a"), filesBelow(t, string(f))
	for _, args := range []string{"--add a", "--remove d", "--remove a,b,c", "--unset zone", "--add d --set quotas=maybe", "--set keyring=" + os.DevNull} {
		if o := f.update(t, strings.Fields(args)...); o.code != cli.ExitUsage || !maps.Equal(before, filesBelow(t, string(f))) {
			t.Errorf("%s was accepted, or changed the folder: %+v", args, o)
		}
	}

	wantSuccess(t, f.update(t))
	for name, data := range f.bundle(t, "a").Files {
		renewed := !strings.HasSuffix(name, "ca.crt") && (filepath.Ext(name) == ".crt" || filepath.Ext(name) == ".key")
		if bytes.Equal(data, first.Files[name]) == renewed {
			t.Errorf("after a renewal, %s has changed: %v", name, !renewed)
		}
	}

	noError(t, os.WriteFile(f.path("haproxy.cfg"), []byte("mine"), 0o600))
	o := f.update(t, "--add", "d", "--remove", "b", "--unset", "quotas,spark-conf")
	wantText(t, o.err, "haproxy.cfg.new")
	files := filesBelow(t, string(f))
	if files["haproxy.cfg"] != "mine" || files["bundles/b.tar"] != "" || files["files/spark-conf"] != "" || strings.Contains(files["prometheus.yml"], "b:7071") {
		t.Errorf("the folder has %v", slices.Sorted(maps.Keys(files)))
	}
	wantText(t, files["haproxy.cfg.new"]+files["prometheus.yml"]+files["runnel.conf"], "server d d:4567 port 7071", `"d:7071"`, "endpoint = a:7070,c:7070,d:7070")
	for _, host := range []string{"a", "d"} {
		cfg, _, err := bundle.LoadConfig(host, f.bundle(t, host).Files[bundle.Config])
		if err != nil || cfg.Expect != 0 || len(cfg.Join) != 3 || !cfg.Quotas {
			t.Errorf("%s: %+v, %v", host, cfg, err)
		}
	}
	prefix := t.TempDir()
	wantSuccess(t, f.install(t, "a", prefix, "--host", "a", "--bootstrap"))
	wantText(t, contentsOf(t, prefix, "etc/runnel/runnel.conf"), "\nbootstrap-expect = 3\n")
}

func TestClusterInstall(t *testing.T) {
	t.Parallel()
	const host = "127.0.0.2"
	f, other, prefix := initFolder(t, host, "127.0.0.3", "127.0.0.4"), initFolder(t, host), t.TempDir()
	conf, data := filepath.Join(prefix, "etc/runnel/runnel.conf"), filepath.Join(prefix, "var/lib/runnel")
	refused := func(want string, install func() outcome) {
		t.Helper()
		before := filesBelow(t, prefix)
		wantFailure(t, install(), cli.ExitInUse, want)
		if !maps.Equal(before, filesBelow(t, prefix)) {
			t.Errorf("files changed despite %q", want)
		}
	}
	again := func() outcome { return f.install(t, host, prefix) }

	refused("but this machine has", func() outcome { return initFolder(t, "203.0.113.9").install(t, "203.0.113.9", prefix) })
	refused("but --host is", func() outcome { return f.install(t, host, prefix, "--host", "127.0.0.3") })
	old := contentsOf(t, f.path("bundles/"+host+".tar"))
	for _, damaged := range []string{"", "text", old[:len(old)/2], strings.Replace(old, "auth = strict", "auth =    off", 1)} {
		wantFailure(t, call(t, damaged, "cluster", "install", "-", "--prefix", prefix), cli.ExitUsage, "not a usable bundle")
	}
	noError(t, os.MkdirAll(data, 0o700), os.WriteFile(data+"/identity", nil, 0o600))
	refused("may belong to another cluster", again)
	wantSuccess(t, f.install(t, host, prefix, "--keep-data"))
	wantSuccess(t, again())
	for name, want := range map[string]fs.FileMode{"environment": 0o600, "node.key": 0o640, "keyring.json": 0o640, "runnel.conf": 0o640, "ca.crt": 0o644} {
		if info, err := os.Stat(filepath.Join(prefix, "etc/runnel", name)); err != nil || info.Mode().Perm() != want {
			t.Errorf("%s: %v, %v; want mode %v", name, info, err, want)
		}
	}
	refused("the data of another cluster", func() outcome { return other.install(t, host, prefix) })
	refused("the data of node "+host, func() outcome { return f.install(t, "127.0.0.3", prefix) })

	wantSuccess(t, f.update(t))
	wantSuccess(t, again())
	refused("but one from", func() outcome { return call(t, old, "cluster", "install", "-", "--prefix", prefix) })

	noError(t, os.WriteFile(conf, []byte(contentsOf(t, conf)+"zone = mine\n"), 0o600))
	refused("runnel.conf was edited", again)
	wantSuccess(t, f.install(t, host, prefix, "--overwrite"))
	copies, _ := filepath.Glob(prefix + "/etc/runnel/replaced-*/runnel.conf")
	if len(copies) != 1 || !strings.Contains(contentsOf(t, copies[0]), "zone = mine") {
		t.Errorf("the copies of the edited file are %v", copies)
	}

	ring := contentsOf(t, f.path("keyring.json"))
	must(t, "", "keyring", "rotate", "alias/aws/kinesis", "--config", f.path("runnel.conf"))
	wantText(t, f.update(t).out, "all machines at once")
	wantText(t, f.update(t).out, "each machine, one at a time")
	wantSuccess(t, again())
	noError(t, os.WriteFile(f.path("keyring.json"), []byte(ring), 0o600))
	wantSuccess(t, f.update(t))
	refused("has a secret that the bundle lacks", again)

	wantSuccess(t, f.update(t, "--set", "data-dir=/var/lib/runnel-elsewhere"))
	refused("in the empty directory", again)
}

func TestBundlesGetNoKeysOfTheFolder(t *testing.T) {
	t.Parallel()
	f, other, linked, copied := initFolder(t, "a"), initFolder(t, "b"), t.TempDir(), newFile(t, "a.json", "")
	noError(t, os.Symlink(f.path("operator.key"), linked+"/a.json"), os.WriteFile(copied, []byte(contentsOf(t, f.path("authorities/ca.key"))), 0o600))
	before := filesBelow(t, string(f))
	for _, setting := range []string{
		"delivery-secrets=" + f.path(".."), "delivery-secrets=" + string(f), "delivery-secrets=" + f.path("bundles"),
		"delivery-secrets=" + other.path("authorities"), "delivery-secrets=" + linked, "delivery-secrets=" + filepath.Dir(copied),
		"iceberg-token=" + f.path("operator.key"), "oidc-keys=https://a.example=" + linked + "/a.json", "delivery-ca=" + f.path("bundles/a.tar"),
	} {
		wantFailure(t, f.update(t, "--set", setting), cli.ExitUsage, "must not be copied into the bundles")
	}
	if !maps.Equal(before, filesBelow(t, string(f))) {
		t.Error("the folder has changed")
	}
	wantSuccess(t, f.update(t, "--set", "delivery-ca="+other.path("ca.crt")))
	noError(t, os.Symlink("../operator.key", f.path("files/iceberg-token")))
	wantFailure(t, f.update(t), cli.ExitUsage, "must not be copied into the bundles")
}

func TestSecretsCreatedInTheFolder(t *testing.T) {
	t.Parallel()
	const mine = "files/delivery-secrets/mine.json"
	f := initFolder(t, "a")
	noError(t, os.MkdirAll(filepath.Dir(f.path(mine)), 0o700), os.WriteFile(f.path(mine), []byte("{}"), 0o600), os.WriteFile(f.path("files/spark-conf"), nil, 0o600))
	wantText(t, f.update(t).err, "no setting uses "+f.path("files/spark-conf"))
	wantText(t, string(f.bundle(t, "a").Files[bundle.Config]), "\ndelivery-secrets = /etc/runnel/files/delivery-secrets\n")
	wantSuccess(t, f.update(t, "--set", "delivery-secrets="+filepath.Dir(newFile(t, "more.json", "{}"))))
	if files := f.bundle(t, "a").Files; files[mine] == nil || files["files/delivery-secrets/more.json"] == nil {
		t.Errorf("the bundle has %v", slices.Sorted(maps.Keys(files)))
	}
	wantText(t, f.update(t, "--unset", "delivery-secrets").err, "the replaced files are in")
	if copies, _ := fs.Glob(os.DirFS(string(f)), "replaced-*/"+mine); len(copies) != 1 || f.bundle(t, "a").Files[mine] != nil {
		t.Errorf("the bundle still has the secret, or its copies are %v", copies)
	}
}

func TestCopiedAndMovedFolders(t *testing.T) {
	t.Parallel()
	f, copied, moved := initFolder(t, "a"), clusterFolder(t.TempDir()), clusterFolder(t.TempDir()+"/moved")
	before := filesBelow(t, string(f))
	noError(t, os.CopyFS(string(copied), os.DirFS(string(f))))
	wantSuccess(t, copied.update(t, "--set", "quotas=off"))
	if !maps.Equal(before, filesBelow(t, string(f))) {
		t.Error("a change to the copy changed the original")
	}
	noError(t, os.Rename(string(f), string(moved)))
	wantSuccess(t, moved.update(t))
	wantText(t, contentsOf(t, moved.path("runnel.conf")), moved.path("operator.key"))
}
