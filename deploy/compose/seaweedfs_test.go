package compose

import (
	"errors"
	"net/url"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// interpolate expands ${NAME:-DEFAULT} as Compose does.
func interpolate(text string, variables map[string]string) string {
	return os.Expand(text, func(reference string) string {
		name, fallback, _ := strings.Cut(reference, ":-")
		if value := variables[name]; value != "" {
			return value
		}
		return fallback
	})
}

func TestSeaweedFSProfile(t *testing.T) {
	all := services(t)
	store := all["seaweedfs"]
	if !slices.Equal(store.Profiles, []string{"seaweedfs"}) || store.Ports != nil || store.at(store.Command[0]) != "seaweedfs" {
		t.Errorf("SeaweedFS must be optional, publish no port and keep its data in a volume: %+v", store)
	}
	text, err := os.ReadFile("seaweedfs.env")
	if err != nil {
		t.Fatal(err)
	}
	variables := map[string]string{"STORE_SECRET": "secret"}
	for line := range strings.Lines(string(text)) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		variables[name] = value
	}
	for _, name := range nodes {
		env := all[name].Environment
		to, err := url.Parse(interpolate(env["RUNNEL_DELIVERY_TO"], variables))
		if err != nil || to.Host != "runnel" || to.Query().Get("endpoint") != "http://seaweedfs:8333" || interpolate(env["RUNNEL_SERVE_BUCKETS"], variables) != "on" {
			t.Errorf("%s does not serve the buckets of the store: %v, %v", name, to, err)
		}
		for _, part := range []string{"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"} {
			if got := interpolate(env[part], variables); got == "" || got != interpolate(store.Environment[part], variables) {
				t.Errorf("%s and the store differ in %s", name, part)
			}
		}
	}
}

func TestSeaweedFSNeedsASecret(t *testing.T) {
	script := exec.CommandContext(t.Context(), "/bin/sh", "seaweedfs.sh", t.TempDir())
	script.Env = []string{"AWS_ACCESS_KEY_ID=runnel", "AWS_SECRET_ACCESS_KEY="}
	output, err := script.CombinedOutput()
	if exit, ok := errors.AsType[*exec.ExitError](err); !ok || exit.ExitCode() != 2 || !strings.Contains(string(output), "export STORE_SECRET") {
		t.Errorf("%v: %s", err, output)
	}
}
