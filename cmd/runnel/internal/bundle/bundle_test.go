package bundle

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/cmd/runnel/internal/wholefile"
)

func sample(changes map[string]string) *Bundle {
	b := &Bundle{Identity{"cluster", "host", time.Unix(1e9, 0)}, 1, map[string][]byte{}}
	for _, name := range required {
		b.Files[name] = []byte{}
	}
	b.Files[Config] = []byte("data-dir = " + DataDir + "\n")
	for name, text := range changes {
		b.Files[name] = append(b.Files[name], text...)
	}
	return b
}

func FuzzDecode(f *testing.F) {
	for _, name := range []string{"files/a", "files/../../passwd", "/etc/passwd", "backup.conf"} {
		data, err := sample(map[string]string{name: "x"}).Encode()
		if _, rejected := Decode(bytes.NewReader(data)); err != nil || (rejected == nil) != (name == "files/a") {
			f.Errorf("%s: %v, %v", name, err, rejected)
		}
		f.Add(data)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		b, err := Decode(bytes.NewReader(data))
		if err != nil {
			return
		}
		for name := range b.Files {
			if !filepath.IsLocal(name) {
				t.Errorf("%q would be installed outside the directory", name)
			}
		}
	})
}

func TestNeedsRestart(t *testing.T) {
	for _, c := range []struct {
		name, text string
		want       bool
	}{
		{"server.crt", "new", false},
		{"files/delivery-secrets/a.json", "new", false},
		{Config, "join = a:1\nendpoint = a:2\n", false},
		{Config, "quotas = off\n", true},
		{Environment, "A=1\n", true},
		{"files/delivery-ca", "new", true},
	} {
		opts := Options{Prefix: t.TempDir(), Owner: wholefile.Self}
		install := func(b *Bundle) *Installation {
			in, err := Prepare(b, opts)
			if err == nil {
				_, err = in.Write(time.Now())
			}
			if err != nil {
				t.Fatal(err)
			}
			return in
		}
		if err := install(sample(nil)).Started(); err != nil {
			t.Fatal(err)
		}
		for range 2 { // the second time, the first was interrupted before the restart
			if got := install(sample(map[string]string{c.name: c.text})).NeedsRestart(); got != c.want {
				t.Errorf("after %q in %s, NeedsRestart = %v", c.text, c.name, got)
			}
		}
	}
}

func TestDropIn(t *testing.T) {
	for settings, want := range map[string]string{
		"audit-log = /var/log/runnel/audit.log": "[Unit]\n[Service]\n",
		"tier-to = file:///srv/100% cold":       "[Unit]\nRequiresMountsFor=\"/srv/100%% cold\"\n[Service]\nReadWritePaths=\"/srv/100%% cold\"\n",
		"function-uploads = on":                 "\nMemoryDenyWriteExecute=no\n",
	} {
		cfg, _, err := LoadConfig(Config, sample(map[string]string{Config: settings}).Files[Config])
		if got := (&Installation{Config: cfg}).dropIn(); err != nil || !strings.HasSuffix(got, want) {
			t.Errorf("%s: %v\n%s", settings, err, got)
		}
	}
}

func TestDirectoriesOfOtherUsersAreRejected(t *testing.T) {
	foreign, link := t.TempDir(), filepath.Join(t.TempDir(), "link")
	if err := errors.Join(os.Chmod(foreign, 0o700), os.Symlink(foreign, link)); err != nil {
		t.Fatal(err)
	}
	for settings, want := range map[string]string{
		"data-dir = " + foreign + "/new\naudit-log = " + foreign + "/audit.log": "cannot create the audit log",
		"data-dir = " + foreign + "\naudit-log = " + foreign + "/new/audit.log": "",
		"data-dir = " + link:       "is a link",
		"data-dir = " + link + "/": "is a link",
	} {
		b := sample(nil)
		b.Files[Config] = []byte(settings)
		_, err := Prepare(b, Options{Prefix: t.TempDir(), Owner: wholefile.Owner{User: os.Geteuid() + 1}})
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", settings, err, want)
		}
	}
	err := setOwner(link+"/", 0o750, wholefile.Self)
	if info, _ := os.Stat(foreign); err == nil || info.Mode().Perm() != 0o700 {
		t.Errorf("through a link, the mode became %v: %v", info.Mode(), err)
	}
}
