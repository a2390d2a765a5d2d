package cert

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

const day = 24 * time.Hour

// TestClusterIsRenewed runs Cluster again and again, as a service that starts with the nodes does.
func TestClusterIsRenewed(t *testing.T) {
	dir, begun := t.TempDir(), time.Now()
	file := func(name string) string { return filepath.Join(dir, name) }
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, step := range []struct {
		what   string
		before func()
		after  time.Duration
		hosts  string
		want   string // ca, node-ca, node-one, server-one
	}{
		{"nothing is there", func() {}, 0, "::1", "made made made made"},
		{"all is there", func() {}, time.Hour, "0:0::1", "kept kept kept kept"},
		{"a name is new", func() {}, time.Hour, "one.example.com", "kept kept kept renewed"},
		{"names are dropped", func() {}, time.Hour, "", "kept kept kept kept"},
		{"a certificate is lost", func() { must(os.Remove(file("node-one.crt"))) }, time.Hour, "", "kept kept made kept"},
		{"a key is another's", func() { must(os.Rename(file("node-one.key"), file("server-one.key"))) }, time.Hour, "", "kept kept renewed renewed"},
		{"31 days are left", func() {}, 69 * day, "", "kept kept kept kept"},
		{"29 days are left", func() {}, 71*day + time.Hour, "", "kept kept renewed renewed"},
		{"the authority ends, too", func() {}, 160 * day, "", "kept kept renewed renewed"},
		{"nothing could last longer", func() {}, 190 * day, "", "kept kept kept kept"},
	} {
		step.before()
		hosts := strings.Fields(step.hosts)
		results, err := Cluster(dir, dir, []string{"one"}, hosts, Lives{200 * day, 100 * day}, begun.Add(step.after))
		var done []string
		for _, r := range results {
			done = append(done, string(r.Done))
		}
		if got := strings.Join(done, " "); err != nil || got != step.want {
			t.Errorf("%s: %s, %v; want %s", step.what, got, err, step.want)
		}
		c, err := Read(file("server-one.crt"))
		must(err)
		if !has(c, "one") || !has(c, "::1") {
			t.Errorf("%s: the server is %v, %v", step.what, c.DNSNames, c.IPAddresses)
		}
	}
	if _, err := Cluster(dir, dir, []string{"one"}, nil, Lives{200 * day, 100 * day}, begun.Add(201*day)); err == nil || !strings.Contains(err.Error(), "expired") {
		t.Errorf("an expired authority: %v", err)
	}
	files, err := os.ReadDir(dir)
	must(err)
	if len(files) != 8 {
		t.Errorf("left behind: %v", files)
	}
}

// TestAuthoritiesStay has files that only a person can judge.
func TestAuthoritiesStay(t *testing.T) {
	dir, now := t.TempDir(), time.Now()
	run := func(names ...string) error {
		_, err := Cluster(dir, dir, names, nil, Lives{200 * day, 100 * day}, now)
		return err
	}
	if err := run("one", "../two"); err == nil {
		t.Error("a name leads out of the directory")
	}
	if files, _ := os.ReadDir(dir); len(files) != 0 {
		t.Errorf("made before all names were seen: %v", files)
	}
	if err := run("one"); err != nil {
		t.Fatal(err)
	}
	key := filepath.Join(dir, "ca.key")
	if err := os.Rename(key, key+".away"); err != nil {
		t.Fatal(err)
	}
	if err := run("one"); err != nil {
		t.Errorf("nothing is to be signed: %v", err)
	}
	if err := run("one", "two"); err == nil || !strings.Contains(err.Error(), "ca.key") {
		t.Errorf("without a key: %v", err)
	}
	if err := os.Rename(key+".away", key); err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(filepath.Join(dir, "ca.crt")); err != nil {
		t.Fatal(err)
	}
	if err := run("one"); err == nil || !strings.Contains(err.Error(), "restore the CA certificate") {
		t.Errorf("a new authority takes the place of a lost one: %v", err)
	}
}

// TestAuthoritiesApart has nodes that are given a directory without the keys of the authorities.
func TestAuthoritiesApart(t *testing.T) {
	vault, out, now := filepath.Join(t.TempDir(), "vault"), filepath.Join(t.TempDir(), "certs"), time.Now()
	run := func(want Done) {
		t.Helper()
		results, err := Cluster(vault, out, []string{"one"}, nil, Lives{200 * day, 100 * day}, now)
		if err != nil || len(results) != 4 {
			t.Fatalf("%v, %v", results, err)
		}
		for _, r := range results {
			if r.Done != want {
				t.Errorf("%s is %s, not %s", r.File, r.Done, want)
			}
		}
	}
	list := func(dir string) string {
		files, err := filepath.Glob(filepath.Join(dir, "*"))
		if err != nil {
			t.Fatal(err)
		}
		for i := range files {
			files[i] = filepath.Base(files[i])
		}
		return strings.Join(files, " ")
	}
	run(Made)
	run(Kept)
	if got := list(vault); got != "ca.crt ca.key node-ca.crt node-ca.key" {
		t.Errorf("the authorities are %s", got)
	}
	if got := list(out); got != "ca.crt node-ca.crt node-one.crt node-one.key server-one.crt server-one.key" {
		t.Errorf("nodes get %s", got)
	}
	for _, lost := range []string{vault, filepath.Join(vault, "ca.crt")} {
		if err := os.Rename(lost, lost+".away"); err != nil {
			t.Fatal(err)
		}
		if _, err := Cluster(vault, out, []string{"one"}, nil, Lives{200 * day, 100 * day}, now); err == nil || !strings.Contains(err.Error(), "restore the CA certificate") {
			t.Errorf("without %s: %v", lost, err)
		}
		if err := os.Rename(lost+".away", lost); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Rename(filepath.Join(vault, "node-ca.crt"), filepath.Join(vault, "ca.crt")); err != nil {
		t.Fatal(err)
	}
	if _, err := Cluster(vault, out, []string{"one"}, nil, Lives{200 * day, 100 * day}, now); err == nil || !strings.Contains(err.Error(), "different CAs") {
		t.Errorf("of another authority: %v", err)
	}
}
