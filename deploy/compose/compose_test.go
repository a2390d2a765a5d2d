// Package compose holds compose.yaml against what it promises; deploy/test.sh runs it.
package compose

import (
	"os"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

type service struct {
	Image           string
	Profiles, Ports []string
	Command         []string
	Volumes         []string
	Environment     map[string]string
}

// at is the volume that a service has at a path, "" if there is none.
func (s service) at(path string) string {
	for _, v := range s.Volumes {
		if parts := strings.Split(v, ":"); parts[1] == path {
			return parts[0]
		}
	}
	return ""
}

func read[T any](t *testing.T, name string) (content T) {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	if err := yaml.Unmarshal(text, &content); err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return content
}

func services(t *testing.T) map[string]service {
	t.Helper()
	return read[struct{ Services map[string]service }](t, "compose.yaml").Services
}

var nodes = []string{"one", "two", "three"}

// TestKeysAreApart: a node has its own keys and no other's, nor those of the authorities, with
// which it could make nodes.
func TestKeysAreApart(t *testing.T) {
	const certs = "/etc/runnel/certs"
	all := services(t)
	for _, name := range nodes {
		maker := all["certificates-"+name]
		authorities, own := maker.at(maker.Command[slices.Index(maker.Command, "--cert-dir")+1]), maker.at(certs)
		if authorities == "" || own == "" || all[name].at(certs) != own {
			t.Errorf("%s has no certificates, or the authorities are not kept", name)
		}
		for other, s := range all {
			for _, v := range s.Volumes {
				if strings.HasPrefix(v, authorities+":") && !strings.HasPrefix(other, "certificates-") {
					t.Errorf("%s has the keys of the authorities", other)
				}
				if strings.HasPrefix(v, own+":") && other != name && other != "certificates-"+name {
					t.Errorf("%s has the keys of %s", other, name)
				}
			}
		}
	}
}

// TestBucketsAreShared by the nodes, of which any may write an object.
func TestBucketsAreShared(t *testing.T) {
	all := services(t)
	for _, name := range nodes {
		s := all[name]
		if volume := s.at(interpolate(s.Environment["RUNNEL_DELIVERY_TO"], nil)); volume != "delivery" {
			t.Errorf("%s delivers to %q", name, volume)
		}
	}
}

func TestTrinoProfile(t *testing.T) {
	all := services(t)
	trino, job := all["trino"], all["certificates-trino"]
	if !slices.Equal(slices.Concat(trino.Profiles, job.Profiles), []string{"trino", "trino"}) || trino.Ports != nil {
		t.Errorf("Trino must be optional, and publish no port: %+v", trino)
	}
	const store = "/trust/ca.p12"
	if job.at("/trust") != trino.at("/trust") || !strings.Contains(job.Command[0], "-keystore "+store) || !strings.Contains(trino.Environment["JAVA_TOOL_OPTIONS"], store) {
		t.Error("Trino does not get the job's trust store")
	}
	for file, line := range map[string]string{
		trino.at("/etc/trino/config.properties"): "\ncatalog.management=dynamic\n",
		"../trino/install.sh":                    "\nversion=" + strings.TrimPrefix(trino.Image, "trinodb/trino:") + " ",
	} {
		if text, err := os.ReadFile(file); !strings.Contains(string(text), line) {
			t.Errorf("%s lacks %q: %v", file, line, err)
		}
	}
	for _, name := range nodes {
		if env := all[name].Environment; env["RUNNEL_TRINO"] != "${RUNNEL_TRINO:-}" || env["RUNNEL_ADVERTISE_HTTP"] != name+":4567" {
			t.Errorf("%s and Trino cannot reach each other", name)
		}
	}
}
