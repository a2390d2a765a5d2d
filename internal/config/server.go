package config

import (
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/runnel-io/runnel/internal/config/compared"
)

// Server is what `runnel server` can be told.
type Server struct {
	Node

	Peer   string   // where to listen for other nodes
	Join   []string // where there may be others
	Expect int      // nodes that found a cluster; 0: it is founded already
	Zone   string

	// What others reach the listeners by; "" is where they listen.
	AdvertiseHTTP, AdvertiseGRPC, AdvertiseAdmin, AdvertisePeer string

	PeerCA, PeerCert, PeerKey string // files; all or none

	Replication   int
	ReplaceAfter  time.Duration
	SnapshotRate  int // MiB/s
	GroupsPerNode int // 0 follows the cores and the memory

	AllowDifferent []string // flags in which the node may differ from the others

	RequireStrictAuth bool
}

// Settings are the settings that fill d.
func (d *Server) Settings() *Settings {
	s := &Settings{}
	d.add(s, DefaultDataDir("server"), "key ring `FILE` for stream encryption, the same on every node; without it, streams cannot be encrypted", "off")
	s.Add(Setting{Name: "peer", Usage: "listen `ADDRESS` for connections from other nodes", Default: "127.0.0.1:7072", Parse: Address(&d.Peer)})
	s.Add(Setting{Name: "join", Usage: "comma-separated peer `ADDRESSES` of the cluster's nodes; may include this node's own", Default: "", Parse: addresses(&d.Join)})
	s.Add(Setting{
		Name: "bootstrap-expect", Usage: "`COUNT` of nodes that bootstrap a new cluster, the same on each of them; 0 joins an existing cluster", Default: "0",
		Parse: Int(&d.Expect, 0, 256),
	})
	s.Add(Setting{Name: "zone", Usage: "`NAME` of this node's failure domain; replicas are spread across zones", Default: "", Parse: optional(&d.Zone)})
	for _, a := range []struct {
		name string
		to   *string
	}{{"http", &d.AdvertiseHTTP}, {"grpc", &d.AdvertiseGRPC}, {"admin", &d.AdvertiseAdmin}, {"peer", &d.AdvertisePeer}} {
		s.Add(Setting{Name: "advertise-" + a.name, Usage: "`ADDRESS` that clients and other nodes use to reach --" + a.name + " (default: the listen address; required if that is a wildcard such as 0.0.0.0)", Default: "", Parse: optionalAddress(a.to)})
	}
	s.Add(Setting{Name: "peer-ca", Usage: "PEM `FILE` with the CA certificates that sign node certificates; enables mutual TLS between nodes", Default: "", Parse: optional(&d.PeerCA)})
	s.Add(Setting{Name: "peer-cert", Usage: "PEM `FILE` with this node's peer certificate", Default: "", Parse: optional(&d.PeerCert)})
	s.Add(Setting{Name: "peer-key", Usage: "PEM `FILE` with the private key for --peer-cert", Default: "", Parse: optional(&d.PeerKey)})
	s.Add(Setting{Name: "replication", Usage: "`COUNT` of replicas per Raft group: 1, 3 or 5; applies only when a cluster is bootstrapped", Default: "3", Parse: Int(&d.Replication, 1, 5)})
	s.Add(Setting{
		Name: "replace-after", Usage: "replace a lost node automatically after `DURATION` if a spare node exists; 0s means never; applies only when a cluster is bootstrapped", Default: "10m",
		Parse: Duration(&d.ReplaceAfter, 0, 30*24*time.Hour),
	})
	s.Add(Setting{
		Name: "snapshot-rate", Usage: "maximum total `MIB` per second for sending snapshots to replicas that are far behind", Default: "64",
		Parse: Int(&d.SnapshotRate, 1, 1<<14),
	})
	s.Add(Setting{
		Name: "groups-per-node", Usage: "`COUNT` of Raft groups of shards that this node leads, which also sets its share of the load; 0 chooses 1 to 4 by cores and memory", Default: "0",
		Parse: Int(&d.GroupsPerNode, 0, 32),
	})
	s.Add(Setting{
		Name: "allow-different", Usage: "comma-separated `NAMES` of flags, without dashes, in which this node differs from the others on purpose, e.g. services; they raise no alarm",
		Parse: func(text string) error {
			d.AllowDifferent = splitList(text)
			return compared.CheckExempt(d.AllowDifferent)
		},
	})
	s.AddSwitch("require-strict-auth", `after each start, record that every node needs --auth strict, as "runnel cluster strict-auth require" does`, &d.RequireStrictAuth)
	s.Check(func() error { return distinct(append(d.listeners(), listener{"peer", d.Peer})) })
	s.Check(d.sound)
	return s
}

// maxShardGroups is where the controller stops adding groups of shards. The default of --groups-per-node
// cannot reach it.
const maxShardGroups = 3584

func (d *Server) sound() error {
	var faults []error
	if d.Replication%2 == 0 {
		faults = append(faults, fmt.Errorf("--replication %d is even: it tolerates no more failures than one replica fewer; use 1, 3 or 5", d.Replication))
	}
	if d.RequireStrictAuth && d.Auth != "strict" {
		faults = append(faults, errors.New("--require-strict-auth requires --auth strict"))
	}
	if given := d.PeerCA != ""; given != (d.PeerCert != "") || given != (d.PeerKey != "") {
		faults = append(faults, errors.New("--peer-ca, --peer-cert and --peer-key must be set together"))
	}
	if groups := d.Expect * d.GroupsPerNode; groups > maxShardGroups {
		faults = append(faults, fmt.Errorf("--bootstrap-expect %d with --groups-per-node %d makes %d groups, but the limit is %d; lower one of them",
			d.Expect, d.GroupsPerNode, groups, maxShardGroups))
	}
	if d.Expect > 1 && len(d.Join) == 0 {
		faults = append(faults, fmt.Errorf("--bootstrap-expect %d requires --join with the peer addresses of the other nodes", d.Expect))
	}
	for _, a := range []struct{ name, listen, advertise string }{
		{"peer", d.Peer, d.AdvertisePeer}, {"grpc", d.GRPC, d.AdvertiseGRPC}, {"http", d.HTTP, d.AdvertiseHTTP}, {"admin", d.Admin, d.AdvertiseAdmin},
	} {
		if host, _, _ := net.SplitHostPort(a.listen); a.advertise == "" && unspecified(host) {
			faults = append(faults, fmt.Errorf("--%s %s is a wildcard address: set --advertise-%s to the address that clients and other nodes should use", a.name, a.listen, a.name))
		}
	}
	return errors.Join(faults...)
}

func unspecified(host string) bool {
	ip := net.ParseIP(host)
	return host == "" || ip != nil && ip.IsUnspecified()
}

func optional(p *string) func(string) error {
	return func(text string) error {
		*p = text
		return nil
	}
}

func optionalAddress(p *string) func(string) error {
	return func(text string) error {
		if text == "" {
			return nil
		}
		return Address(p)(text)
	}
}

func addresses(p *[]string) func(string) error {
	return func(text string) error {
		*p = nil
		for one := range strings.SplitSeq(text, ",") {
			if one = strings.TrimSpace(one); one == "" {
				continue
			}
			var addr string
			if err := Address(&addr)(one); err != nil {
				return err
			}
			*p = append(*p, addr)
		}
		return nil
	}
}
