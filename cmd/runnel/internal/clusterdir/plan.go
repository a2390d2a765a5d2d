package clusterdir

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
)

const (
	formatVersion = 1
	maxNodes      = 256 // of bootstrap-expect
)

// plan is the contents of planFile: everything that the operator has chosen.
type plan struct {
	Format int      `json:"format"`
	Hosts  []string `json:"hosts"`
	// Formed is set once hosts were added or removed. The cluster then exists, so no bundle may bootstrap another.
	Formed   bool     `json:"formed,omitempty"`
	Balancer string   `json:"balancer,omitempty"` // HOST:PORT
	Names    []string `json:"names,omitempty"`    // further hosts in the server certificates
	// Settings holds the values of --set, by NAME or NAME@HOST.
	Settings map[string]string `json:"settings"`
	// Generated holds the digests of the files that the operator may edit, as they were generated.
	Generated map[string]string `json:"generated"`
}

// Change is what the operator asks for.
type Change struct {
	Add, Remove []string // hosts
	Set, Unset  []string // NAME[@HOST]=VALUE and NAME[@HOST]
	Balancer    *string  // nil keeps it, and "" removes it
	Environment string   // a file; "" keeps the variables
}

func (p *plan) changeHosts(add, remove []string) error {
	for _, text := range remove {
		host, err := ParseHost(text)
		if err != nil {
			return err
		}
		if !slices.Contains(p.Hosts, host) {
			return fmt.Errorf("cannot remove %s: the folder has the nodes %s", host, strings.Join(p.Hosts, ", "))
		}
		p.Hosts = slices.DeleteFunc(p.Hosts, func(h string) bool { return h == host })
		maps.DeleteFunc(p.Settings, func(key, _ string) bool { return strings.HasSuffix(key, "@"+host) })
	}
	for _, text := range add {
		host, err := ParseHost(text)
		if err != nil {
			return err
		}
		if slices.Contains(p.Hosts, host) {
			return fmt.Errorf("%s is a node already; name each host once, and give a replacement at the same address that host's bundle", host)
		}
		p.Hosts = append(p.Hosts, host)
	}
	return nil
}

// check rejects hosts that could not work together.
func (p *plan) check() error {
	if len(p.Hosts) == 0 || len(p.Hosts) > maxNodes {
		return fmt.Errorf("a cluster has 1 to %d nodes, not %d", maxNodes, len(p.Hosts))
	}
	for _, host := range p.Hosts {
		if canonical, err := ParseHost(host); err != nil || canonical != host { // the file was edited
			return errors.Join(fmt.Errorf("%s has the invalid host %q", planFile, host), err)
		}
		if isLoopback(host) != isLoopback(p.Hosts[0]) {
			return fmt.Errorf("%s and %s cannot reach each other, because only one is a loopback address", p.Hosts[0], host)
		}
		for _, name := range listeners {
			if p.address(name, host) == p.Balancer {
				return fmt.Errorf("the balancer and the node's %s listener are both at %s; give the balancer another port, as in --balancer %s", name, p.Balancer, net.JoinHostPort(host, "443"))
			}
		}
	}
	return nil
}

// value returns a setting of a node, and whether the operator has set it.
func (p *plan) value(name, host string) (string, bool) {
	if value, ok := p.Settings[name+"@"+host]; ok {
		return value, true
	}
	value, ok := p.Settings[name]
	return value, ok
}

var (
	listeners    = []string{"http", "grpc", "admin", "peer"}
	defaultPorts = map[string]string{"http": "4567", "grpc": "7070", "admin": "7071", "peer": "7072"}
)

// listenAddress returns where a node's listener binds.
func (p *plan) listenAddress(listener, host string) string {
	value, _ := p.value(listener, host)
	on, port, err := net.SplitHostPort(value)
	if err != nil {
		port = defaultPorts[listener]
	}
	if on == "" {
		on = listenHost(host)
	}
	return net.JoinHostPort(on, port)
}

func (p *plan) port(listener, host string) string {
	_, port, _ := net.SplitHostPort(p.listenAddress(listener, host))
	return port
}

// address returns where others reach a node's listener.
func (p *plan) address(listener, host string) string {
	return net.JoinHostPort(host, p.port(listener, host))
}

// addresses returns the addresses of all nodes, beginning with the node that the parameter first names.
func (p *plan) addresses(listener, first string) string {
	all := []string{p.address(listener, first)}
	for _, host := range p.Hosts {
		if host != first {
			all = append(all, p.address(listener, host))
		}
	}
	return strings.Join(all, ",")
}

// serverHosts returns the hosts in a node's server certificate.
func (p *plan) serverHosts(host, account string) []string {
	hosts := append([]string{host, "localhost", "127.0.0.1", "::1"}, p.Names...)
	if balancer, _, err := net.SplitHostPort(p.Balancer); err == nil {
		if hosts = append(hosts, balancer); !isIP(balancer) {
			hosts = append(hosts, account+"."+balancer) // for S3 Control, which Terraform uses
		}
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}
