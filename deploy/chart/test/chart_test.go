// Package test renders the Helm chart as Helm does and holds what comes out against the types of the
// Kubernetes API. It is a module of its own: what it needs is no need of the product.
package test

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"helm.sh/helm/v3/pkg/chart/loader"
	"helm.sh/helm/v3/pkg/chartutil"
	"helm.sh/helm/v3/pkg/engine"
	"helm.sh/helm/v3/pkg/lint"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/dynamic/fake"
	"sigs.k8s.io/yaml"
)

type values = map[string]any

// there is a cluster in which this StatefulSet and these pods run. A nil set is an empty cluster.
type there struct {
	set  *appsv1.StatefulSet
	pods []corev1.Pod
}

func (t there) GetClientFor(apiVersion, kind string) (dynamic.NamespaceableResourceInterface, bool, error) {
	var typed, objects []runtime.Object
	if t.set != nil {
		typed = append(typed, t.set)
	}
	for i := range t.pods {
		typed = append(typed, &t.pods[i])
	}
	for _, o := range typed {
		object, err := runtime.DefaultUnstructuredConverter.ToUnstructured(o)
		if err != nil {
			return nil, false, err
		}
		object["metadata"].(values)["namespace"] = "here"
		objects = append(objects, &unstructured.Unstructured{Object: object})
	}
	resource := schema.FromAPIVersionAndKind(apiVersion, kind).GroupVersion().WithResource(strings.ToLower(kind) + "s")
	return fake.NewSimpleDynamicClient(runtime.NewScheme(), objects...).Resource(resource), true, nil
}

// rendered are the objects of a release, by kind and name.
type rendered struct {
	sets     map[string]appsv1.StatefulSet
	services map[string]corev1.Service
	budgets  map[string]policyv1.PodDisruptionBudget
	jobs     map[string]batchv1.Job
	crons    map[string]batchv1.CronJob
	accounts map[string]corev1.ServiceAccount
	monitors int
	labels   map[string]map[string]string // of every object, by kind and name
}

// running is a cluster with a release of these values.
func running(t *testing.T, set values) there {
	t.Helper()
	r, err := render(t, there{}, set)
	if err != nil {
		t.Fatal(err)
	}
	nodes := r.sets["runnel"]
	return there{set: &nodes}
}

func render(t *testing.T, before there, set values) (rendered, error) {
	t.Helper()
	chart, err := loader.Load("..")
	if err != nil {
		t.Fatal(err)
	}
	release := chartutil.ReleaseOptions{Name: "runnel", Namespace: "here", IsUpgrade: before.set != nil}
	all, err := chartutil.ToRenderValues(chart, set, release, chartutil.DefaultCapabilities)
	if err != nil {
		return rendered{}, err
	}
	files, err := engine.RenderWithClientProvider(chart, all, before)
	if err != nil {
		return rendered{}, err
	}
	r := rendered{
		map[string]appsv1.StatefulSet{},
		map[string]corev1.Service{},
		map[string]policyv1.PodDisruptionBudget{},
		map[string]batchv1.Job{},
		map[string]batchv1.CronJob{},
		map[string]corev1.ServiceAccount{},
		0,
		map[string]map[string]string{},
	}
	for _, file := range slices.Sorted(maps.Keys(files)) {
		if filepath.Ext(file) != ".yaml" {
			continue
		}
		for text := range strings.SplitSeq(files[file], "\n---\n") {
			if err := r.add(text); err != nil {
				t.Errorf("%s: %v\n%s", file, err, text)
			}
		}
	}
	return r, nil
}

// add takes an object, strictly: a field that the API does not have is an error.
func (r *rendered) add(text string) error {
	var head metav1.PartialObjectMetadata
	if err := yaml.Unmarshal([]byte(text), &head); err != nil {
		return err
	}
	if head.Kind != "" {
		r.labels[head.Kind+" "+head.Name] = head.Labels
	}
	switch head.APIVersion + " " + head.Kind {
	case " ": // nothing but comments
		return nil
	case "apps/v1 StatefulSet":
		return put(r.sets, text)
	case "v1 Service":
		return put(r.services, text)
	case "v1 ServiceAccount":
		return put(r.accounts, text)
	case "policy/v1 PodDisruptionBudget":
		return put(r.budgets, text)
	case "batch/v1 Job":
		return put(r.jobs, text)
	case "batch/v1 CronJob":
		return put(r.crons, text)
	case "monitoring.coreos.com/v1 ServiceMonitor":
		r.monitors++
		return nil
	}
	return fmt.Errorf("%v is not expected", head.TypeMeta)
}

func put[T any, P interface {
	*T
	GetName() string
}](to map[string]T, text string,
) error {
	var object T
	if err := yaml.UnmarshalStrict([]byte(text), &object); err != nil {
		return err
	}
	to[P(&object).GetName()] = object
	return nil
}

func environment(c corev1.Container) map[string]string {
	vars := map[string]string{}
	for _, e := range c.Env {
		if _, twice := vars[e.Name]; twice {
			vars[e.Name] = "set twice"
			continue
		}
		vars[e.Name] = e.Value
	}
	return vars
}

func TestLint(t *testing.T) {
	for _, m := range lint.All("..", nil, "here", true).Messages {
		if !strings.Contains(m.Error(), "icon is recommended") {
			t.Error(m)
		}
	}
}

func TestDefaults(t *testing.T) {
	r, err := render(t, there{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	set := r.sets["runnel"]
	if *set.Spec.Replicas != 3 || set.Spec.ServiceName != "runnel-nodes" || len(r.services) != 2 || len(r.budgets) != 1 || len(r.jobs)+len(r.crons) != 0 || r.monitors != 0 {
		t.Fatalf("%+v", r)
	}
	vars := environment(set.Spec.Template.Spec.Containers[0])
	for name, want := range map[string]string{
		"RUNNEL_JOIN":             "runnel-0.runnel-nodes.here.svc:7072,runnel-1.runnel-nodes.here.svc:7072,runnel-2.runnel-nodes.here.svc:7072",
		"RUNNEL_BOOTSTRAP_EXPECT": "3", "RUNNEL_PEER": "0.0.0.0:7072", "RUNNEL_QUOTAS": "on", "RUNNEL_LOG_FORMAT": "json",
		"RUNNEL_ADVERTISE_PEER": "$(POD_NAME).runnel-nodes.here.svc:7072", "RUNNEL_PEER_CA": "",
	} {
		if vars[name] != want {
			t.Errorf("%s is %q, not %q", name, vars[name], want)
		}
	}
	for _, s := range r.services {
		for k, v := range s.Spec.Selector {
			if set.Spec.Template.Labels[k] != v {
				t.Errorf("service %s selects no node: %s is %q", s.Name, k, set.Spec.Template.Labels[k])
			}
		}
	}
}

func TestEverythingSet(t *testing.T) {
	r, err := render(t, running(t, values{"replicas": 5}), values{
		"replicas": 5, "tls": values{"peer": "nodes", "http": "web", "grpc": "web", "operator": "ann"}, "keyring": "keys",
		"storage": values{"size": "1Ti", "className": "fast"}, "serviceMonitor": values{"enabled": true, "labels": values{"release": "prometheus"}},
		"service":      values{"type": "LoadBalancer", "annotations": values{"a": "b"}},
		"nodeSelector": values{"disk": "nvme"}, "tolerations": []any{values{"key": "streams", "operator": "Exists"}},
		"imagePullSecrets": []any{values{"name": "registry"}}, "podAnnotations": values{"c": "d"}, "priorityClassName": "high",
		"settings": values{"auth": "strict", "region": "eu-central-1"}, "image": values{"repository": "example.com/runnel", "tag": "1"},
	})
	if err != nil {
		t.Fatal(err)
	}
	pod := r.sets["runnel"].Spec.Template.Spec
	vars := environment(pod.Containers[0])
	if vars["RUNNEL_AUTH"] != "strict" || vars["RUNNEL_PEER_CA"] == "" || vars["RUNNEL_GRPC_TLS_KEY"] == "" || vars["RUNNEL_KEYRING"] == "" || r.monitors != 1 || len(r.jobs) != 0 {
		t.Errorf("%+v", r)
	}
	mounted := map[string]bool{}
	for _, v := range pod.Volumes {
		mounted[v.Name] = true
	}
	for _, m := range pod.Containers[0].VolumeMounts {
		if m.Name != "data" && !mounted[m.Name] {
			t.Errorf("there is no volume %s", m.Name)
		}
	}
}

// TestShrink goes from five nodes to three: the last two are drained and removed, one after the other, by an operator.
func TestShrink(t *testing.T) {
	tls := values{"grpc": "web", "operator": "ann"}
	r, err := render(t, running(t, values{"replicas": 5, "tls": tls}), values{"replicas": 3, "tls": tls})
	if err != nil {
		t.Fatal(err)
	}
	pod := r.jobs["runnel-shrink"].Spec.Template.Spec
	var steps []string
	for _, c := range pod.InitContainers {
		steps = append(steps, strings.Join(c.Args, " "))
		vars := environment(c)
		if vars["RUNNEL_ENDPOINT"] != "runnel-0.runnel-nodes.here.svc:7070" {
			t.Errorf("%s is asked, which may be about to go", vars["RUNNEL_ENDPOINT"])
		}
		for name, key := range map[string]string{"RUNNEL_TLS_CA": "web/tls.crt", "RUNNEL_TLS_CERT": "ann/tls.crt", "RUNNEL_TLS_KEY": "ann/tls.key"} {
			if got := secretOf(pod, c, vars[name]); got != key {
				t.Errorf("%s is %q of secrets, not %s", name, got, key)
			}
		}
	}
	want := []string{
		"cluster drain runnel-4.runnel-nodes.here.svc:7072", "cluster remove runnel-4.runnel-nodes.here.svc:7072",
		"cluster drain runnel-3.runnel-nodes.here.svc:7072", "cluster remove runnel-3.runnel-nodes.here.svc:7072",
	}
	if !slices.Equal(steps, want) {
		t.Errorf("%q", steps)
	}

	nodes := r.sets["runnel"].Spec.Template.Spec
	known := environment(nodes.Containers[0])["RUNNEL_GRPC_TLS_CLIENT_CA"]
	if got := secretOf(nodes, nodes.Containers[0], known); got != "ann/ca.crt" {
		t.Errorf("nodes know operators by %q", got)
	}
	if got := secretOf(nodes, nodes.Containers[0], strings.Replace(known, "ca.crt", "tls.key", 1)); got != "" {
		t.Errorf("nodes have the operator's key, %s", got)
	}
}

// secretOf is the name and key of the secret that a container finds at a path, "" if there is none.
func secretOf(pod corev1.PodSpec, c corev1.Container, path string) string {
	for _, m := range c.VolumeMounts {
		key, below := strings.CutPrefix(path, m.MountPath+"/")
		for _, v := range pod.Volumes {
			if !below || v.Name != m.Name || v.Secret == nil {
				continue
			}
			if items := v.Secret.Items; items == nil || slices.ContainsFunc(items, func(i corev1.KeyToPath) bool { return i.Key == key && i.Path == key }) {
				return v.Secret.SecretName + "/" + key
			}
		}
	}
	return ""
}

// TestShrinkByHand has nodes that would refuse to be drained by the upgrade: it says how to do it.
func TestShrinkByHand(t *testing.T) {
	tls := values{"grpc": "web", "operator": "ann"}
	for name, set := range map[string]values{"no operator": {"replicas": 3}, "one that the nodes do not know yet": {"replicas": 3, "tls": tls}} {
		_, err := render(t, running(t, values{"replicas": 4}), set)
		const step = "kubectl -n here exec runnel-0 -- /runnel cluster drain runnel-3.runnel-nodes.here.svc:7072\n"
		if err == nil || !strings.Contains(err.Error(), step) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if r, err := render(t, running(t, values{"replicas": 3}), values{"replicas": 3}); err != nil || len(r.jobs) != 0 {
		t.Errorf("once it is done: %v, %v", r.jobs, err)
	}
}

// credentials are the secrets that a node has for clouds, each by the variable that tells of it.
func credentials(pod corev1.PodSpec, node corev1.Container) map[string]string {
	all := map[string]string{}
	for _, v := range node.Env {
		switch v.Name {
		case "AWS_SHARED_CREDENTIALS_FILE", "GOOGLE_APPLICATION_CREDENTIALS":
			all[v.Name] = secretOf(pod, node, v.Value)
		case "AZURE_STORAGE_KEY":
			all[v.Name] = v.ValueFrom.SecretKeyRef.Name + "/" + v.ValueFrom.SecretKeyRef.Key
		}
	}
	return all
}

// TestDelivery has a place for objects that all nodes share: in a cloud, or on a volume.
func TestDelivery(t *testing.T) {
	const s3, google, azure = "s3://?region=eu-central-1&endpoint=https://s3.example.com", "gs://", "azblob://?account=lake"
	for _, c := range []struct {
		set         values
		to, claim   string
		credentials map[string]string
	}{
		{nil, "", "", nil},
		{values{"deliveryTo": s3, "deliveryCredentials": "lake"}, s3, "", map[string]string{"AWS_SHARED_CREDENTIALS_FILE": "lake/credentials"}},
		{values{"deliveryTo": google, "deliveryCredentials": "lake"}, google, "", map[string]string{"GOOGLE_APPLICATION_CREDENTIALS": "lake/credentials"}},
		{values{"deliveryTo": azure, "deliveryCredentials": "lake"}, azure, "", map[string]string{"AZURE_STORAGE_KEY": "lake/credentials"}},
		{values{"deliveryTo": azure}, azure, "", nil},
		{values{"deliveryClaim": "lake"}, "/var/lib/delivery", "lake", nil},
	} {
		pod := running(t, c.set).set.Spec.Template.Spec
		node := pod.Containers[0]
		vars := environment(node)
		claim := claimOf(pod, node, c.to)
		if got := credentials(pod, node); vars["RUNNEL_DELIVERY_TO"] != c.to || claim != c.claim || !maps.Equal(got, c.credentials) {
			t.Errorf("%v: to %q, volume %q, credentials %q", c.set, vars["RUNNEL_DELIVERY_TO"], claim, got)
		}
	}
}

func TestServeBuckets(t *testing.T) {
	const store = "s3://runnel/buckets?region=us-east-1&endpoint=http://seaweedfs-s3:8333"
	for serve, want := range map[bool]string{true: "on", false: ""} {
		pod := running(t, values{"serveBuckets": serve, "deliveryTo": store, "deliveryCredentials": "store"}).set.Spec.Template.Spec
		vars, key := environment(pod.Containers[0]), credentials(pod, pod.Containers[0])["AWS_SHARED_CREDENTIALS_FILE"]
		if vars["RUNNEL_SERVE_BUCKETS"] != want || vars["RUNNEL_DELIVERY_TO"] != store || key != "store/credentials" {
			t.Errorf("serveBuckets %v: variables %v, credentials %q", serve, vars, key)
		}
	}
}

func TestTiering(t *testing.T) {
	const aws, google, azure = "AWS_SHARED_CREDENTIALS_FILE", "GOOGLE_APPLICATION_CREDENTIALS", "AZURE_STORAGE_KEY"
	for _, c := range []struct {
		set         values
		credentials map[string]string
	}{
		{values{"tierTo": "s3://b/p?region=r"}, nil},
		{values{"tierTo": "s3://b", "tierCredentials": "old"}, map[string]string{aws: "old/credentials"}},
		{values{"tierTo": "azblob://b?account=a", "tierCredentials": "old"}, map[string]string{azure: "old/credentials"}},
		{values{"tierTo": "s3://b", "tierCredentials": "lake", "deliveryTo": "s3://", "deliveryCredentials": "lake"}, map[string]string{aws: "lake/credentials"}},
		{
			values{"tierTo": "gs://b", "tierCredentials": "old", "deliveryTo": "s3://", "deliveryCredentials": "lake"},
			map[string]string{google: "old/credentials", aws: "lake/credentials"},
		},
	} {
		pod := running(t, c.set).set.Spec.Template.Spec
		to, got := environment(pod.Containers[0])["RUNNEL_TIER_TO"], credentials(pod, pod.Containers[0])
		if to != c.set["tierTo"] || !maps.Equal(got, c.credentials) {
			t.Errorf("%v: to %q, credentials %q", c.set, to, got)
		}
	}
}

// TestVolumesStay when the set is scaled: kubectl scale, helm rollback and others drain nothing before.
func TestVolumesStay(t *testing.T) {
	kept := running(t, nil).set.Spec.PersistentVolumeClaimRetentionPolicy
	if kept.WhenScaled != appsv1.RetainPersistentVolumeClaimRetentionPolicyType || kept.WhenDeleted != appsv1.RetainPersistentVolumeClaimRetentionPolicyType {
		t.Errorf("%+v", kept)
	}
}

func TestWrongValues(t *testing.T) {
	for _, wrong := range []values{
		{"replicas": 0},
		{"tierTo": "s3://?region=r"},
		{"tierCredentials": "old"},
		{"tierTo": "s3://b", "tierCredentials": "old", "deliveryTo": "s3://", "deliveryCredentials": "lake"},
		{"replication": 2},
		{"replica": 3},
		{"storage": values{"size": "much"}},
		{"settings": values{"Quotas": "off"}},
		{"tls": values{"operator": "ann"}},
		{"backup": values{"to": "s3://backups"}},
		{"backup": values{"to": "/backups"}, "tls": values{"grpc": "web", "operator": "ann"}},
		{"backup": values{"to": "/mnt", "claim": "nas"}, "tls": values{"grpc": "web", "operator": "ann"}},
		{"deliveryTo": "/var/lib/mine"},
		{"deliveryTo": "ftp://lake"},
		{"serveBuckets": true},
		{"serveBuckets": true, "deliveryTo": "gs://"},
		{"serveBuckets": "off", "deliveryTo": "s3://"},
		{"updateStrategy": "Recreate"},
		{"podLabels": values{"app.kubernetes.io/name": "other"}},
		{"commonLabels": values{"app.kubernetes.io/instance": "other"}},
		{"extraVolumes": []any{values{"name": "data", "emptyDir": values{}}}},
		{"extraVolumeMounts": []any{values{"name": "ca"}}},
		{"deliveryTo": "s3://", "deliveryClaim": "lake"},
	} {
		if _, err := render(t, there{}, wrong); err == nil {
			t.Errorf("%v is accepted", wrong)
		}
	}
}
