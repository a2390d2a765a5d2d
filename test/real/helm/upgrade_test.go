//go:build real

// Package helm tests the chart with the real Helm, API server and StatefulSet controller.
package helm

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// released is the commit of chart 0.1.0.
const released = "00351e0"

// release is a Helm release of three pods.
type release struct {
	*cluster

	name string
}

func (r release) upgrade(t *testing.T, chart, values string, flags ...string) (string, error) {
	t.Helper()
	check(t, os.WriteFile(filepath.Join(r.dir, "values.yaml"), []byte(values), 0o600))
	return r.try(t, "helm", append([]string{"upgrade", "--install", r.name, chart, "-f", "values.yaml"}, flags...)...)
}

func (r release) mustUpgrade(t *testing.T, chart, values string, flags ...string) {
	t.Helper()
	if out, err := r.upgrade(t, chart, values, flags...); err != nil {
		t.Fatalf("upgrade to %s: %v\n%s", values, err, out)
	}
}

func (r release) pod(n int) string { return fmt.Sprintf("pod/%s-%d", r.name, n) }

func (r release) setReady(t *testing.T, n int, status string) {
	t.Helper()
	r.run(t, "kubectl", "patch", r.pod(n), "--subresource=status", "--type=merge",
		"-p", `{"status":{"phase":"Running","conditions":[{"type":"Ready","status":"`+status+`"}]}}`)
}

// await waits until the controller has seen the newest StatefulSet, and the pods run these image tags.
func (r release) await(t *testing.T, tags string) {
	t.Helper()
	testenv.Within(t, 2*time.Minute, "the pods have "+tags, func() error {
		seen := strings.Fields(r.run(t, "kubectl", "get", "statefulset", r.name, "-o", "jsonpath={.metadata.generation} {.status.observedGeneration}"))
		images := r.run(t, "kubectl", "get", "pods", "-l", "app.kubernetes.io/instance="+r.name, "-o", "jsonpath={.items[*].spec.containers[0].image}")
		if len(seen) == 2 && seen[0] == seen[1] && strings.ReplaceAll(images, "runnel:", "") == tags {
			return nil
		}
		return fmt.Errorf("the generations are %v, and the images are %s", seen, images)
	})
}

func TestUpgrade(t *testing.T) {
	c := startCluster(t)
	chart, err := filepath.Abs("../../../deploy/chart")
	check(t, err)
	if out, err := exec.CommandContext(t.Context(), "sh", "-c", `git -C ../../.. archive "$0" deploy/chart | tar -xC "$1"`, released, c.dir).CombinedOutput(); err != nil {
		t.Fatalf("cannot extract the chart of commit %s: %v\n%s", released, err, out)
	}
	first := filepath.Join(c.dir, "deploy/chart")
	// install returns a release whose first pod is down.
	install := func(t *testing.T, name, from string, flags ...string) release {
		t.Helper()
		r := release{c, "runnel-" + name}
		r.mustUpgrade(t, from, `image: {tag: v1}`, flags...)
		r.await(t, "v1 v1 v1")
		for n, status := range []string{"False", "True", "True"} {
			r.setReady(t, n, status)
		}
		return r
	}

	// If this stops being true, the check in _rollout.tpl can go.
	t.Run("Kubernetes stops a second pod", func(t *testing.T) {
		r := install(t, "unchecked", first)
		r.mustUpgrade(t, first, `image: {tag: v2}`)
		r.await(t, "v1 v1 v2")
	})

	t.Run("the chart rejects the upgrade until all pods are ready", func(t *testing.T) {
		r := install(t, "checked", first)
		const values = `
image: {tag: v2}
settings: {shard-limit: 1000000}
serviceAccount: {create: true, annotations: {role: lake}}
commonLabels: {team: data}
podLabels: {build: 20261226}
extraVolumes: [{name: ca, secret: {secretName: ca}}]
extraVolumeMounts: [{name: ca, mountPath: /etc/ca}]
`
		if out, err := r.upgrade(t, chart, values); err == nil || !strings.Contains(out, "not ready: runnel-checked-0.") {
			t.Fatalf("the upgrade returned %v\n%s", err, out)
		}
		r.await(t, "v1 v1 v1")
		r.setReady(t, 0, "True")
		r.mustUpgrade(t, chart, values)
		for i, tags := range []string{"v1 v1 v2", "v1 v2 v2", "v2 v2 v2"} {
			r.await(t, tags)
			r.setReady(t, 2-i, "True")
		}
		got := r.run(t, "kubectl", "get", r.pod(0), "-o", `jsonpath={.spec.containers[0].env[?(@.name=="RUNNEL_SHARD_LIMIT")].value} `+
			`{.spec.serviceAccountName} {.metadata.labels.team} {.metadata.labels.build} {.spec.containers[0].volumeMounts[?(@.name=="ca")].mountPath}`)
		if want := "1000000 runnel-checked data 20261226 /etc/ca"; got != want {
			t.Errorf("the pod has %q, want %q", got, want)
		}
	})

	// Helm 3 sends patches, and Helm 4 uses server-side apply. That cannot remove the
	// rollingUpdate field that Kubernetes added to a release of the first chart, so the
	// manual has the user turn it off for this change.
	const patch, apply = "--server-side=false", "--server-side=true"
	for _, c := range []struct{ name, from, install, upgrade string }{
		{"patch", first, patch, patch},
		{"apply-then-patch", first, apply, patch},
		{"apply", chart, apply, apply},
	} {
		t.Run("OnDelete by "+c.name, func(t *testing.T) {
			r := install(t, c.name, c.from, c.install)
			r.mustUpgrade(t, chart, `{image: {tag: v2}, updateStrategy: OnDelete}`, c.upgrade)
			r.await(t, "v1 v1 v1")
			r.run(t, "kubectl", "delete", r.pod(0), "--wait=false")
			r.await(t, "v2 v1 v1")
			r.setReady(t, 0, "True")
			r.mustUpgrade(t, chart, `image: {tag: v2}`)
			r.await(t, "v2 v1 v2")
		})
	}
}
