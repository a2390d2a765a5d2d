package secrets

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const arn = "arn:aws:secretsmanager:us-east-1:000000000000:secret:"

func TestSecrets(t *testing.T) {
	above := t.TempDir()
	dir := filepath.Join(above, "secrets")
	write := func(name, content string) {
		t.Helper()
		if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const login = `{"username":"ann","password":"hidden"}`
	write("prod/db", login)
	write("my-secret", login)
	write("bom", "\ufeff"+login+"\r\n")
	write("utf16", "\xff\xfe"+strings.Join(strings.Split(login, ""), "\x00")+"\x00")
	write("broken", `{"password":"hidden"`)
	write(".dot", login)
	write("../outside", login)
	if err := os.Symlink("../outside", filepath.Join(dir, "link")); err != nil {
		t.Fatal(err)
	}
	d, err := Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"prod/db", "prod/db-AbCdEf", "my-secret", "bom", "utf16"} {
		got, err := d.Read(arn+name, "username", "password")
		if err != nil || strings.Join(got, " ") != "ann hidden" {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
	for _, name := range []string{"", "none", "../outside", "/etc/passwd", "prod/../../outside", "link", ".dot", "prod", "broken", "a\x00"} {
		if _, err := d.Read(arn+name, "username"); err == nil || strings.Contains(err.Error(), "hidden") {
			t.Errorf("%q: %v", name, err)
		}
	}
	if _, err := d.Read(arn+"my-secret", "api_key"); err == nil || !strings.Contains(err.Error(), "api_key") {
		t.Errorf("a member that is not there: %v", err)
	}
	write("my-secret", `{"api_key":"new"}`)
	if got, err := d.Read(arn+"my-secret", "api_key"); err != nil || got[0] != "new" {
		t.Errorf("after a change: %q, %v", got, err)
	}
	if _, err := (*Directory)(nil).Read(arn+"my-secret", "api_key"); err == nil || !strings.Contains(err.Error(), "--delivery-secrets") {
		t.Errorf("without a directory: %v", err)
	}
}
