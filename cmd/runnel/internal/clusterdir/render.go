package clusterdir

import (
	_ "embed"
	"errors"
	"fmt"
	"maps"
	"net"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/runnel-io/runnel/cmd/runnel/internal/bundle"
)

// alerts is a copy of deploy/prometheus/alerts.yml, which "make generate" updates.
//
//go:embed alerts.yml
var alerts []byte

// security holds the settings that every node has.
var security = map[string]string{
	"auth": "strict", "require-strict-auth": "on", "local-operators": "off", "keyring": installed(bundle.Keyring),
	"peer-ca": installed("node-ca.crt"), "peer-cert": installed("node.crt"), "peer-key": installed("node.key"),
	"grpc-tls-cert": installed("server.crt"), "grpc-tls-key": installed("server.key"), "grpc-tls-client-ca": installed("ca.crt"),
	"http-tls-cert": installed("server.crt"), "http-tls-key": installed("server.key"),
}

// configFile builds a file of settings.
type configFile struct {
	text []byte
	err  error
}

func (c *configFile) comment(text string) {
	if c.text != nil {
		c.text = append(c.text, '\n')
	}
	c.text = fmt.Appendf(c.text, "# %s\n", strings.ReplaceAll(text, "\n", "\n# "))
}

// needsQuotes matches a value that would lose its spaces, begin a comment, or seem to be quoted.
var needsQuotes = regexp.MustCompile(`^[\s\pZ"'“”„‘’#;]|[\s\pZ]$|\s[#;]`)

func (c *configFile) set(name, value string) {
	switch {
	case strings.ContainsAny(value, "\r\n"):
		c.err = errors.Join(c.err, fmt.Errorf("%s: the value contains a line break", name))
	case !needsQuotes.MatchString(value):
	case !strings.Contains(value, `"`):
		value = `"` + value + `"`
	case !strings.Contains(value, "'"):
		value = "'" + value + "'"
	default:
		c.err = errors.Join(c.err, fmt.Errorf("%s: a configuration file cannot hold this value, because it needs quotes and contains both kinds", name))
	}
	c.text = fmt.Appendf(c.text, "%s = %s\n", name, value)
}

func (c *configFile) setAll(values map[string]string) {
	for _, name := range slices.Sorted(maps.Keys(values)) {
		c.set(name, values[name])
	}
}

func (p *plan) nodeConfig(host string) ([]byte, error) {
	var c configFile
	c.comment("Node " + host + `. To change this file, run "runnel cluster bundle --set NAME=VALUE" where the` + "\ncluster's folder is, and install the new bundle.")
	for _, name := range listeners {
		c.set(name, p.listenAddress(name, host))
		c.set("advertise-"+name, p.address(name, host))
	}
	c.set("join", p.addresses("peer", host))
	// Expecting every host means that no subset of empty machines can form a second cluster.
	expect := len(p.Hosts)
	if p.Formed {
		expect = 0
	}
	c.set("bootstrap-expect", strconv.Itoa(expect))

	c.comment("Security")
	c.setAll(security)

	c.comment("Other settings")
	values := map[string]string{"data-dir": bundle.DataDir, "audit-log": bundle.LogDir + "/audit.log"}
	for key := range p.Settings {
		name, _, _ := strings.Cut(key, "@")
		if value, ok := p.value(name, host); ok && !slices.Contains(listeners, name) {
			values[name] = value
		}
	}
	c.setAll(values)

	c.comment("For the doctor, backups and other commands on this machine")
	c.set("endpoint", p.addresses("grpc", host))
	p.clientSettings(&c, installed)
	return c.text, c.err
}

func (p *plan) clientSettings(c *configFile, locate func(name string) string) {
	c.set("tls-ca", locate("ca.crt"))
	c.set("tls-cert", locate("operator.crt"))
	c.set("tls-key", locate("operator.key"))
	if p.Balancer != "" {
		c.set("balancer", p.Balancer)
	}
}

// operatorConfig returns the CLI's configuration for a folder at the absolute path dir.
func (p *plan) operatorConfig(dir, region string) ([]byte, error) {
	var c configFile
	locate := func(name string) string { return filepath.Join(dir, name) }
	c.comment("The operator's CLI. Name this file with --config or $RUNNEL_CONFIG.")
	c.set("endpoint", p.addresses("grpc", p.Hosts[0]))
	c.set("http", p.addresses("http", p.Hosts[0]))
	c.set("admin", p.address("admin", p.Hosts[0]))
	if _, ok := p.Settings["region"]; ok {
		c.set("region", region)
	}
	p.clientSettings(&c, locate)
	c.set("operator-key", locate("operator.json"))
	c.comment(`For "runnel cluster bundle" and "runnel keyring"`)
	c.set("cluster-dir", dir)
	c.set("keyring", locate(bundle.Keyring))
	c.comment(`This machine is not a node, so "runnel doctor" checks only the cluster.`)
	c.set("look", "cluster")
	return c.text, c.err
}

func (p *plan) haproxyConfig() []byte {
	bind := "127.0.0.1:" + defaultPorts["http"]
	if host, port, err := net.SplitHostPort(p.Balancer); err == nil {
		if bind = p.Balancer; listenHost(host) == "" {
			bind = ":::" + port + " v4v6"
		}
	}
	text := fmt.Appendf(nil, `# Balances the AWS API over the nodes that are ready. TLS passes through to the nodes.
defaults
    mode tcp
    timeout connect 1s
    timeout client 16m  # a function may run for fifteen minutes
    timeout server 16m
    timeout check 1s
    retries 2
    option redispatch 1

listen runnel
    bind %s
    balance roundrobin
    option httpchk GET /readyz
    # SDKs keep their connections, so those to a node that is no longer ready must be closed.
    default-server check inter 1s fastinter 500ms fall 2 rise 2 on-marked-down shutdown-sessions init-addr libc,none
`, bind)
	for _, host := range p.Hosts {
		text = fmt.Appendf(text, "    server %s %s port %s\n", label(host), p.address("http", host), p.port("admin", host))
	}
	return text
}

func (p *plan) prometheusConfig() []byte {
	text := []byte(`# Scrapes the nodes. The alerts and dashboards expect this job name.
global: {scrape_interval: 15s, evaluation_interval: 15s}
rule_files: [alerts.yml]
scrape_configs:
  - job_name: runnel
    static_configs:
      - targets:
`)
	for _, host := range p.Hosts {
		text = fmt.Appendf(text, "          - %q\n", p.address("admin", host))
	}
	return text
}
