package definition

import (
	"fmt"
	"strings"
	"testing"
)

func TestSecretsAreNotPortable(t *testing.T) {
	d := sound()
	d.S3 = nil
	d.Redshift = &Redshift{
		URL: "jdbc:postgresql://db:5432/x", Table: "t", Options: "csv", User: "ann", Password: "hidden-password",
		Bucket: &S3{Bucket: "b", BufferMiB: 1, Compression: "UNCOMPRESSED"},
	}
	if err := d.Check("orders"); err != nil {
		t.Fatal(err)
	}
	if text := fmt.Sprintf("%v %+v %#v", *d.Redshift, *d.Redshift, *d.Redshift); strings.Contains(text, "hidden") {
		t.Errorf("printed as %s", text)
	}
	b, err := d.Encode()
	if err != nil || d.Whole() != nil {
		t.Fatal(err, d.Whole())
	}
	if b, err = Portable(b); err != nil || strings.Contains(string(b), "hidden") {
		t.Fatalf("%s, %v", b, err)
	}
	restored, err := Decode(b)
	if err != nil {
		t.Fatal(err)
	}
	if err := restored.Check("orders"); err != nil { // it can be updated otherwise
		t.Error(err)
	}
	if err := restored.Whole(); err == nil || !strings.Contains(err.Error(), "Password") {
		t.Errorf("restored without its password: %v", err)
	}
	restored.Redshift.Password = "again"
	if err := restored.Whole(); err != nil {
		t.Error(err)
	}
	if restored.Redshift.User != "ann" {
		t.Errorf("the rest has changed: %+v", restored.Redshift)
	}
}

func TestDatabaseURLs(t *testing.T) {
	for url, want := range map[string]Database{
		"jdbc:postgresql://db:5432/x":                             {Address: "db:5432", Name: "x", TLS: "prefer"},
		"jdbc:postgresql://[::1]:5432/x?sslmode=disable":          {Address: "[::1]:5432", Name: "x", TLS: "disable"},
		"jdbc:redshift://c.us-east-1.redshift.example.com:5439/d": {Redshift: true, Address: "c.us-east-1.redshift.example.com:5439", Name: "d", TLS: "verify-full"},
		"jdbc:redshift://localhost:5439/d":                        {Redshift: true, Address: "localhost:5439", Name: "d", TLS: "prefer"},
		"jdbc:redshift://[::1]:5439/d?sslmode=verify-ca":          {Redshift: true, Address: "[::1]:5439", Name: "d", TLS: "verify-ca"},
		"jdbc:redshift://10.0.0.1:5439/d":                         {Redshift: true, Address: "10.0.0.1:5439", Name: "d", TLS: "verify-full"},
		"postgresql://db:5432/x":                                  {},
		"jdbc:mysql://db:5432/x":                                  {},
		"jdbc:postgresql://db/x":                                  {},
		"jdbc:postgresql://a,b:5432/x":                            {},
		"jdbc:postgresql:///var/run:5432/x":                       {},
		"jdbc:postgresql://u:p@db:5432/x":                         {},
		"jdbc:postgresql://db:5432/x?passfile=/etc/passwd":        {},
		"jdbc:postgresql://db:5432/x?sslmode=disable&sslmode=no":  {},
	} {
		got, err := (&Redshift{URL: url}).Database()
		if (err == nil) != (want != Database{}) || err == nil && got != want {
			t.Errorf("%s is %+v, %v", url, got, err)
		}
	}
}
