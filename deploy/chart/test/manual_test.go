package test

import (
	"os"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"
)

// manual is what docs/operations/deploy.md says of Kubernetes, and the values that it has the reader write.
func manual(t *testing.T) (text string, set values) {
	t.Helper()
	all, err := os.ReadFile("../../../docs/operations/deploy.md")
	if err != nil {
		t.Fatal(err)
	}
	_, text, _ = strings.Cut(string(all), "\n## Deploy on Kubernetes\n")
	text, _, _ = strings.Cut(text, "\n## ")
	_, file, _ := strings.Cut(text, "```yaml\n")
	file, _, _ = strings.Cut(file, "```")
	if err := yaml.Unmarshal([]byte(file), &set); err != nil || len(set) == 0 {
		t.Fatalf("no values in it: %v\n%s", err, file)
	}
	return text, set
}

// TestManual installs, scales up and scales down as the manual says: the image and the certificates stay, and the nodes that
// go are drained.
func TestManual(t *testing.T) {
	_, set := manual(t)
	before, jobs := there{}, 0
	for _, replicas := range []int{3, 5, 3} {
		set["replicas"] = replicas
		r, err := render(t, before, set)
		if err != nil {
			t.Fatal(err)
		}
		nodes := r.sets["runnel"]
		node := nodes.Spec.Template.Spec.Containers[0]
		if vars := environment(node); node.Image != "registry.example.com/runnel:v1" || vars["RUNNEL_PEER_CA"] == "" || vars["RUNNEL_HTTP_TLS_CERT"] == "" {
			t.Errorf("%d nodes run %s with %v", replicas, node.Image, vars)
		}
		before, jobs = there{set: &nodes}, len(r.jobs)
	}
	if jobs != 1 {
		t.Errorf("going to fewer nodes has %d jobs, not one that drains", jobs)
	}
}

// TestManualKeepsValues: Helm goes back to the chart's values for what a command with values does not name.
func TestManualKeepsValues(t *testing.T) {
	text, _ := manual(t)
	commands := 0
	for line := range strings.Lines(text) {
		if _, command, ok := strings.Cut(line, "helm "); ok && strings.Contains(command, "deploy/chart ") {
			commands++
			if !strings.Contains(command, "-f runnel.yaml") || strings.Contains(command, "--set") {
				t.Errorf("forgets what was set before: helm %s", command)
			}
		}
	}
	if commands == 0 {
		t.Error("nothing is installed")
	}
	if !strings.Contains(text, "docker push registry.example.com/runnel:v1\n") {
		t.Error("nobody pushes the image that is installed")
	}
}
