//go:build faults

package cluster

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/kinesis"
	"github.com/aws/aws-sdk-go-v2/service/kinesis/types"

	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

const (
	balancerAddr   = "127.0.0.1:4567"
	prometheusAddr = "127.0.0.1:9090"
)

// secured is the set-up that we ship: three nodes with TLS, strict auth and a memory limit, behind HAProxy
// with the shipped configuration, and watched by Prometheus with the shipped alerts.
type secured struct {
	*cluster
	certs, buckets string
	keyID, secret  string
	transport      *http.Transport
	shards         []types.Shard
}

// foundSecured starts the set-up, and creates the stream. dirs is as for found, and flags are for all nodes.
func foundSecured(t *testing.T, dirs map[int]string, flags ...string) *secured {
	t.Helper()
	runnel := processes.Program{Binary: program(t)}
	for _, tool := range []string{"nft", "haproxy", "prometheus"} {
		if _, err := exec.LookPath(tool); err != nil {
			t.Fatalf("%v: install Debian's nftables, haproxy and prometheus", err)
		}
	}
	t.Setenv("GOMEMLIMIT", "512MiB")
	s := &secured{certs: t.TempDir(), buckets: t.TempDir()}
	runnel.MustRun(t, "cert", "cluster", host(1), host(2), host(3), "--cert-dir", s.certs)
	runnel.MustRun(t, "cert", "client", "ann", "--cert-dir", s.certs)
	settings := map[int][]string{}
	for n := 1; n <= founders; n++ {
		file := func(format string) string { return filepath.Join(s.certs, strings.ReplaceAll(format, "HOST", host(n))) }
		settings[n] = []string{
			"--log-level", "info", "--auth", "strict", "--local-operators", "off", "--delivery-to", s.buckets,
			"--peer-ca", file("node-ca.crt"), "--peer-cert", file("node-HOST.crt"), "--peer-key", file("node-HOST.key"),
			"--grpc-tls-cert", file("server-HOST.crt"), "--grpc-tls-key", file("server-HOST.key"), "--grpc-tls-client-ca", file("ca.crt"),
			"--http-tls-cert", file("server-HOST.crt"), "--http-tls-key", file("server-HOST.key"),
		}
		settings[n] = append(settings[n], flags...)
	}
	s.cluster = foundWith(t, dirs, settings)

	s.createKey()
	s.trustNodes()
	s.startBalancer()
	s.startPrometheus()
	s.shards = s.createStream(streamName, shards)
	s.awaitHealth()
	return s
}

// createKey gets an operator's access key with the client certificate alone.
func (s *secured) createKey() {
	s.keyID, s.secret = "", ""
	env := s.run(1, "key", "create", "--operator", "--output", "env")
	value := func(name string) string { return regexp.MustCompile(name + `='?([^'\s]+)`).FindStringSubmatch(env)[1] }
	s.keyID, s.secret = value("AWS_ACCESS_KEY_ID"), value("AWS_SECRET_ACCESS_KEY")
}

func host(node int) string { return fmt.Sprintf("10.77.%d.2", node) }

// try runs an operator's command at a node.
func (s *secured) try(node int, args ...string) processes.Result {
	s.t.Helper()
	key := []string{"AWS_ACCESS_KEY_ID=" + s.keyID, "AWS_SECRET_ACCESS_KEY=" + s.secret}
	return processes.Program{Binary: program(s.t), Env: key}.Run(s.t, append(args, "--endpoint", addr(node, grpcPort),
		"--tls-ca", filepath.Join(s.certs, "ca.crt"),
		"--tls-cert", filepath.Join(s.certs, "client-ann.crt"), "--tls-key", filepath.Join(s.certs, "client-ann.key"))...)
}

func (s *secured) run(node int, args ...string) string {
	s.t.Helper()
	r := s.try(node, args...)
	if err := r.Err(); err != nil {
		s.t.Fatal(err)
	}
	return r.Stdout
}

// trustNodes makes the SDK's transport, which accepts the certificate of any node, because the balancer
// passes TLS through.
func (s *secured) trustNodes() {
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM([]byte(s.read(filepath.Join(s.certs, "ca.crt")))) {
		s.t.Fatal("ca.crt has no certificate")
	}
	s.transport = &http.Transport{MaxIdleConnsPerHost: 100, TLSClientConfig: &tls.Config{
		InsecureSkipVerify: true,
		VerifyConnection: func(state tls.ConnectionState) error {
			_, err := state.PeerCertificates[0].Verify(x509.VerifyOptions{Roots: roots})
			return err
		},
	}}
	s.t.Cleanup(s.transport.CloseIdleConnections)
}

// kinesis returns a client with connections of its own, which never retries.
func (s *secured) kinesis(address string) *kinesis.Client {
	return s.kinesisOver(s.transport.Clone(), address)
}

func (s *secured) kinesisOver(transport *http.Transport, address string) *kinesis.Client {
	s.t.Cleanup(transport.CloseIdleConnections)
	return kinesis.New(kinesis.Options{
		Region: "us-east-1", BaseEndpoint: new("https://" + address), Retryer: aws.NopRetryer{},
		Credentials: credentials.NewStaticCredentialsProvider(s.keyID, s.secret, ""),
		HTTPClient:  testenv.SDKClient{Client: &http.Client{Transport: transport}},
	})
}

func (s *secured) createStream(name string, count int32) []types.Shard {
	s.t.Helper()
	k := s.kinesis(addr(1, awsPort))
	if _, err := k.CreateStream(s.bounded(), &kinesis.CreateStreamInput{StreamName: &name, ShardCount: &count}); err != nil {
		s.t.Fatal(err)
	}
	var listed *kinesis.ListShardsOutput
	testenv.EventuallyNoError(s.t, "the stream has its shards", func() (err error) {
		listed, err = k.ListShards(s.bounded(), &kinesis.ListShardsInput{StreamName: &name})
		return err
	})
	return listed.Shards
}

func (s *secured) read(path string) string {
	s.t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		s.t.Fatal(err)
	}
	return string(text)
}

// configure copies a shipped file into dir, with replacements.
func (s *secured) configure(dir, shipped string, oldNew ...string) string {
	s.t.Helper()
	path := filepath.Join(dir, filepath.Base(shipped))
	if err := os.WriteFile(path, []byte(strings.NewReplacer(oldNew...).Replace(s.read("../../deploy/"+shipped))), 0o600); err != nil {
		s.t.Fatal(err)
	}
	return path
}

func (s *secured) startBalancer() {
	file := s.configure(s.t.TempDir(), "haproxy/haproxy.cfg",
		"bind :4567", "bind "+balancerAddr, "10.0.0.1", host(1), "10.0.0.2", host(2), "10.0.0.3", host(3))
	processes.Program{Binary: "haproxy"}.Spawn(s.t, "-db", "-f", file)
}

func (s *secured) startPrometheus() {
	dir := s.t.TempDir()
	s.configure(dir, "prometheus/alerts.yml", "for: 15m # a rolling change takes a while", "for: 15s") // the only change
	file := s.configure(dir, "prometheus/prometheus.yml", "one:", host(1)+":", "two:", host(2)+":", "three:", host(3)+":")
	processes.Program{Binary: "prometheus"}.Spawn(s.t, "--config.file", file, "--storage.tsdb.path", filepath.Join(dir, "data"), "--web.listen-address", prometheusAddr)
}

// firing returns the name and the summary of each alert that fires.
func (s *secured) firing() (alerts []string, err error) {
	ctx, cancel := context.WithTimeout(s.t.Context(), 5*time.Second)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+prometheusAddr+"/api/v1/alerts", nil)
	if err != nil {
		return nil, err
	}
	response, err := s.transport.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	var body struct {
		Data struct {
			Alerts []struct {
				State               string
				Labels, Annotations map[string]string
			}
		}
	}
	err = json.NewDecoder(response.Body).Decode(&body)
	for _, a := range body.Data.Alerts {
		if a.State == "firing" {
			alerts = append(alerts, a.Labels["alertname"]+": "+a.Annotations["summary"])
		}
	}
	return alerts, err
}

// awaitAlert waits until an alert fires whose name and summary contain all the texts.
func (s *secured) awaitAlert(limit time.Duration, texts ...string) {
	s.t.Helper()
	testenv.Within(s.t, limit, "Prometheus fires "+texts[0], func() error {
		alerts, err := s.firing()
		if err == nil && !slices.ContainsFunc(alerts, func(alert string) bool { return containsAll(alert, texts) }) {
			return fmt.Errorf("no alert has %q: %q", texts, alerts)
		}
		return err
	})
}

func containsAll(s string, texts []string) bool {
	return !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(s, text) })
}

// overview is the output of "runnel cluster status".
type overview struct {
	Leader string
	Alarms []string
	Nodes  []struct{ ID, Peer string }
	Groups []struct {
		ID, Shards int
		Leader     string
	}
}

func (s *secured) overview(node int) (o overview, err error) {
	r := s.try(node, "cluster", "status", "--output", "json")
	if json.Unmarshal([]byte(r.Stdout), &o) != nil {
		return o, fmt.Errorf("the status is no JSON: %s%s", r.Stdout, r.Stderr)
	}
	return o, nil
}

func (o overview) id(node int) string {
	for _, n := range o.Nodes {
		if n.Peer == addr(node, peerPort) {
			return n.ID
		}
	}
	return ""
}

// awaitAlarm waits until the status at a node has an alarm that contains all the texts.
func (s *secured) awaitAlarm(node int, texts ...string) {
	s.t.Helper()
	testenv.Within(s.t, time.Minute, "the status has the alarm", func() error {
		o, err := s.overview(node)
		if err == nil && !slices.ContainsFunc(o.Alarms, func(alarm string) bool { return containsAll(alarm, texts) }) {
			return fmt.Errorf("no alarm has %q: %q", texts, o.Alarms)
		}
		return err
	})
}

// awaitHealth waits until there is no alarm, every node leads shards, and the balancer passes calls on.
func (s *secured) awaitHealth() (o overview) {
	s.t.Helper()
	testenv.Within(s.t, 3*time.Minute, "the cluster is healthy", func() (err error) {
		if o, err = s.overview(1); err != nil {
			return err
		}
		leaders := map[string]bool{}
		for _, g := range o.Groups {
			if g.Shards > 0 && g.Leader != "" {
				leaders[g.Leader] = true
			}
		}
		if len(o.Alarms) > 0 || len(leaders) < founders {
			return fmt.Errorf("the alarms are %q, and the groups %v", o.Alarms, o.Groups)
		}
		_, err = s.kinesis(balancerAddr).ListStreams(s.bounded(), &kinesis.ListStreamsInput{})
		return err
	})
	return o
}

// firewall adds nftables rules to a hook of a node's machine, until lift is called.
func (s *secured) firewall(node int, hook string, rules ...string) (lift func()) {
	s.t.Helper()
	nft := s.net.inside(node, "nft")
	nft.MustRun(s.t, fmt.Sprintf("add table inet fault { chain %s { type filter hook %[1]s priority 0; %s; }; }", hook, strings.Join(rules, "; ")))
	return func() { nft.MustRun(s.t, "delete table inet fault") }
}
