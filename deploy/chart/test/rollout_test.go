package test

import (
	"fmt"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// withPods returns a release with default values and one pod for each letter of states:
//
//	R  ready              r  ready, but not yet updated
//	D  down               d  down, and not yet updated
//	T  ready, but being deleted
//	-  missing
func withPods(t *testing.T, states string) there {
	t.Helper()
	cluster := running(t, values{"replicas": len(states)})
	cluster.set.Status.UpdateRevision = "new"
	for i, state := range states {
		pod := corev1.Pod{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Pod"}}
		pod.Name = fmt.Sprint("runnel-", i)
		pod.Labels = map[string]string{appsv1.StatefulSetRevisionLabel: "new"}
		pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodScheduled, Status: "True"}, {Type: corev1.PodReady, Status: "True"}}
		if state == 'r' || state == 'd' {
			pod.Labels[appsv1.StatefulSetRevisionLabel] = "old"
		}
		if state == 'D' || state == 'd' {
			pod.Status.Conditions[1].Status = "False"
		}
		if state == 'T' {
			pod.DeletionTimestamp = new(metav1.Unix(1, 0))
		}
		if state != '-' {
			cluster.pods = append(cluster.pods, pod)
		}
	}
	return cluster
}

func TestUpgradeKeepsTheMajority(t *testing.T) {
	image := values{"tag": "next"}
	for _, c := range []struct {
		name, pods string
		set        values
		want       string // in the error; "" if the upgrade is safe
	}{
		{"all ready", "RRR", values{"image": image}, ""},
		{"the first is down", "DRR", values{"image": image}, "not ready: runnel-0. This upgrade would also restart runnel-1"},
		{"the second is down", "RDR", values{"image": image}, "not ready: runnel-1. This upgrade would also restart runnel-2"},
		{"one is missing", "-RR", values{"image": image}, "not ready: runnel-0."},
		{"one is being deleted", "TRR", values{"image": image}, "not ready: runnel-0."},
		{"a setting changes", "DRR", values{"settings": values{"quotas": "off"}}, "not ready: runnel-0."},
		{"a change from OnDelete would resume the rollout", "drR", nil, "not ready: runnel-0."},
		{"the last is down, and is replaced first", "RRD", values{"image": image}, ""},
		{"a failed rollout is repaired", "rrD", values{"image": image}, ""},
		{"all are down", "DDD", values{"image": image}, ""},
		{"the pods stay as they are", "DRR", values{"service": values{"type": "NodePort"}}, ""},
		{"a node is added to replace one", "DRR", values{"replicas": 4}, ""},
		{"OnDelete", "DRR", values{"image": image, "updateStrategy": "OnDelete"}, ""},
	} {
		_, err := render(t, withPods(t, c.pods), c.set)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", c.name, err, c.want)
		}
	}
}

// A release of chart 0.1.0 has no checksum, and every upgrade from it restarts the pods.
func TestUpgradeFromFirstChart(t *testing.T) {
	for pods, safe := range map[string]bool{"RRR": true, "DRR": false} {
		cluster := withPods(t, pods)
		cluster.set.Annotations = nil
		if _, err := render(t, cluster, nil); (err == nil) != safe {
			t.Errorf("pods %s: %v", pods, err)
		}
	}
}

// Kubernetes rejects an upgrade that changes any of these fields.
func TestImmutableFields(t *testing.T) {
	labels := values{"team": "data"}
	spec := running(t, values{"commonLabels": labels, "podLabels": labels}).set.Spec
	claim := spec.VolumeClaimTemplates[0]
	got := fmt.Sprintln(spec.PodManagementPolicy, spec.ServiceName, spec.Selector.MatchLabels, claim.Name, claim.Labels, claim.Spec.AccessModes)
	const want = "Parallel runnel-nodes map[app.kubernetes.io/instance:runnel app.kubernetes.io/name:runnel] data map[] [ReadWriteOnce]\n"
	if got != want {
		t.Errorf("got  %swant %s", got, want)
	}
}

func TestOnDelete(t *testing.T) {
	got := running(t, values{"updateStrategy": "OnDelete"}).set.Spec.UpdateStrategy
	if got.Type != appsv1.OnDeleteStatefulSetStrategyType || got.RollingUpdate != nil {
		t.Errorf("%+v", got)
	}
}
