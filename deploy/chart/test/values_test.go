package test

import (
	"maps"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"
)

// everyObject renders a release that has every kind of object, with the values of a file. Helm reads
// the numbers of a file as floats, which a Go literal would hide.
func everyObject(t *testing.T, file string) rendered {
	t.Helper()
	tls := values{"grpc": "web", "operator": "ann"}
	set := values{"tls": tls, "backup": values{"to": "s3://backups"}, "serviceMonitor": values{"enabled": true}}
	var more values
	if err := yaml.Unmarshal([]byte(file), &more); err != nil {
		t.Fatal(err)
	}
	maps.Copy(set, more)
	r, err := render(t, running(t, values{"replicas": 4, "tls": tls}), set)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestNumbersStayNumbers(t *testing.T) {
	r := everyObject(t, `
settings: {shard-limit: 1000000, account: 123456789012, trace-sample: 0.01, region: eu-west-1}
podAnnotations: {revision: 20261226}
podLabels: {build: 20261226}
nodeSelector: {iops: 1000000}
service: {annotations: {timeout: 3600000}}
backup: {to: "s3://backups", keep: 1000000}
`)
	pod := r.sets["runnel"].Spec.Template
	vars := environment(pod.Spec.Containers[0])
	prune := r.crons["runnel-backup"].Spec.JobTemplate.Spec.Template.Spec.Containers[0].Args
	for _, c := range [][2]string{
		{vars["RUNNEL_SHARD_LIMIT"], "1000000"},
		{vars["RUNNEL_ACCOUNT"], "123456789012"},
		{vars["RUNNEL_TRACE_SAMPLE"], "0.01"},
		{vars["RUNNEL_REGION"], "eu-west-1"},
		{pod.Annotations["revision"], "20261226"},
		{pod.Labels["build"], "20261226"},
		{pod.Spec.NodeSelector["iops"], "1000000"},
		{r.services["runnel"].Annotations["timeout"], "3600000"},
		{prune[len(prune)-1], "1000000"},
	} {
		if c[0] != c[1] {
			t.Errorf("got %q, want %q", c[0], c[1])
		}
	}
}

func TestServiceAccount(t *testing.T) {
	for _, c := range []struct {
		file, want string
		created    int
	}{
		{`{}`, "", 0},
		{`serviceAccount: {name: existing}`, "existing", 0},
		{`serviceAccount: {create: true, annotations: {role: lake}}`, "runnel", 1},
		{`serviceAccount: {create: true, name: own, annotations: {role: lake}}`, "own", 1},
	} {
		r := everyObject(t, c.file)
		nodes, backup := r.sets["runnel"].Spec.Template.Spec, r.crons["runnel-backup"].Spec.JobTemplate.Spec.Template.Spec
		if nodes.ServiceAccountName != c.want || backup.ServiceAccountName != c.want {
			t.Errorf("%s: nodes run as %q and backups as %q", c.file, nodes.ServiceAccountName, backup.ServiceAccountName)
		}
		if len(r.accounts) != c.created || c.created > 0 && r.accounts[c.want].Annotations["role"] != "lake" {
			t.Errorf("%s: created %+v", c.file, r.accounts)
		}
	}
}

func TestExtraVolumes(t *testing.T) {
	pod := everyObject(t, `
extraVolumes: [{name: private-ca, secret: {secretName: company}}]
extraVolumeMounts: [{name: private-ca, mountPath: /etc/company, readOnly: true}]
`).sets["runnel"].Spec.Template.Spec
	node := pod.Containers[0]
	for path, want := range map[string]string{"/etc/company/ca.crt": "company/ca.crt", environment(node)["RUNNEL_GRPC_TLS_KEY"]: "web/tls.key"} {
		if got := secretOf(pod, node, path); got != want {
			t.Errorf("%s is %q, want %q", path, got, want)
		}
	}
}

func TestLabels(t *testing.T) {
	r := everyObject(t, `{commonLabels: {team: data}, podLabels: {tier: hot}, serviceAccount: {create: true}}`)
	if len(r.labels) != 8 {
		t.Errorf("rendered %v, want 8 objects", r.labels)
	}
	for object, labels := range r.labels {
		if labels["team"] != "data" || labels["tier"] != "" {
			t.Errorf("%s has labels %v", object, labels)
		}
	}
	if labels := r.sets["runnel"].Spec.Template.Labels; labels["team"] != "data" || labels["tier"] != "hot" {
		t.Errorf("the nodes have labels %v", labels)
	}
	for _, job := range []corev1.PodTemplateSpec{r.jobs["runnel-shrink"].Spec.Template, r.crons["runnel-backup"].Spec.JobTemplate.Spec.Template} {
		if job.Labels["team"] != "data" || job.Labels["app.kubernetes.io/name"] == "runnel" {
			t.Errorf("a job's pod has labels %v: it needs the common ones, and the Services must not select it", job.Labels)
		}
	}
}
