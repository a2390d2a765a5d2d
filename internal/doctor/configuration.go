package doctor

import (
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/runnel-io/runnel/internal/config"
)

const (
	fewFiles    = 10_000 // a file for each table of the store, and one for each connection
	slowSync    = 20 * time.Millisecond
	fullPart    = 20 // one part in so many of the disk is kept free: puts are refused then
	fillingPart = 6  // a day to react, for most
)

// Unsound are the faults of settings that could not be read.
func Unsound(err error) []Finding {
	var faults config.Faults
	if !errors.As(err, &faults) {
		faults = config.Faults{err}
	}
	var f findings
	for _, fault := range faults {
		f.add("settings", Fail, fault.Error(), `correct it; "runnel server --help" lists every setting`)
	}
	return f
}

// Configuration looks at the settings of a node, the files that they name, and the machine.
func Configuration(cfg *config.Server, m Machine) []Finding {
	var f findings
	f.machine(cfg, m)
	f.certificates(cfg, m.Now())
	f.secrets(cfg)
	f.cluster(cfg)
	f.access(cfg)
	return f
}

func (f *findings) machine(cfg *config.Server, m Machine) {
	switch most, err := m.OpenFiles(); {
	case err != nil:
		f.add("open files", Warn, err.Error(), "")
	case most < fewFiles:
		f.add("open files", Warn, fmt.Sprintf("a process may have %d files open", most), "raise it to 1048576: LimitNOFILE of systemd, or ulimit -n")
	default:
		f.ok("open files", "a process may have %d open", most)
	}
	dir, err := nearest(cfg.DataDir)
	if err != nil {
		f.add("data directory", Fail, err.Error(), "name another with --data-dir")
		return
	}
	f.disk(dir, m)
	const otherUser = "run this as the user that the node runs as, or name another directory with --data-dir"
	switch l, err := m.Sync(dir); {
	case err != nil:
		f.add("disk sync", Fail, err.Error(), otherUser)
	case l.Median > slowSync:
		f.add("disk sync", Warn, fmt.Sprintf("%s takes %s, at worst %s", dir, short(l.Median), short(l.Worst)), "every put waits for one: use a local SSD that nothing else writes to")
	default:
		f.ok("disk sync", "%s, at worst %s", short(l.Median), short(l.Worst))
	}
}

func (f *findings) disk(dir string, m Machine) {
	switch name, err := m.FileSystem(dir); {
	case err != nil:
		f.add("file system", Fail, err.Error(), "")
	case name == "tmpfs" || name == "ramfs":
		f.add("file system", Fail, dir+" is in memory ("+name+"): a restart of the machine loses everything", "name a directory on a disk with --data-dir")
	case name == "nfs" || name == "smb" || name == "fuse":
		f.add("file system", Warn, dir+" is on "+name+", whose syncs may promise more than they keep", "use a local disk")
	case name == "overlay":
		f.add("file system", Warn, dir+" is in the layer of a container and goes with it", "mount a volume there")
	case name == "":
		f.ok("file system", "of a kind that is not known here")
	default:
		f.ok("file system", "%s", name)
	}
	free, total, err := m.Space(dir)
	if err != nil || total == 0 {
		f.add("disk space", Warn, fmt.Sprintf("%s does not tell (%v)", dir, err), "")
		return
	}
	seen := fmt.Sprintf("%.1f of %.1f GiB are free", float64(free)/(1<<30), float64(total)/(1<<30))
	switch {
	case free < total/fullPart:
		f.add("disk space", Fail, seen+": puts are refused", "free space or enlarge the disk: a twentieth is kept free")
	case free < total/fillingPart:
		f.add("disk space", Warn, seen, "free space or enlarge the disk: puts are refused when less than a twentieth is free")
	default:
		f.ok("disk space", "%s", seen)
	}
}

func short(d time.Duration) string { return d.Round(10 * time.Microsecond).String() }

// cluster looks for settings of a cluster that do not fit each other.
func (f *findings) cluster(cfg *config.Server) {
	since := len(*f)
	if n := cfg.Expect; n > 0 && n < cfg.Replication {
		f.add("settings", Warn, fmt.Sprintf("--bootstrap-expect %d founds a cluster that wants %d replicas of everything", n, cfg.Replication),
			fmt.Sprintf("found it with %d nodes, or set --replication %d", cfg.Replication, n))
	}
	if n := cfg.Expect; n > 0 && n%2 == 0 {
		f.add("settings", Warn, fmt.Sprintf("--bootstrap-expect %d: an even number survives no more losses than one node less", n), "found the cluster with an odd number of nodes")
	}
	distant := false
	for _, at := range cfg.Join {
		distant = distant || !local(at)
	}
	for _, a := range []struct{ name, listen, advertise string }{
		{"peer", cfg.Peer, cfg.AdvertisePeer}, {"grpc", cfg.GRPC, cfg.AdvertiseGRPC},
	} {
		if at := reached(a.listen, a.advertise); distant && local(at) {
			f.add("settings", Fail, fmt.Sprintf("--join names other machines, and they are told to reach --%s at %s", a.name, at),
				fmt.Sprintf("give --%s, or --advertise-%s, an address of this machine that the others reach", a.name, a.name))
		}
	}
	f.sound(since, "settings", "they fit each other")
}

const setPeerTLS = `set --peer-ca, --peer-cert and --peer-key on every node; "runnel cert cluster" creates the files`

// strictWithoutPeerTLS warns even for a loopback address: access keys and policies
// do not apply to the peer port, so any process that reaches it bypasses them.
func (f *findings) strictWithoutPeerTLS(peer string) {
	f.add("access", Warn, "--auth strict without peer certificates: any client that reaches "+peer+" can act as a node and read or change all data", setPeerTLS)
}

// access is the checklist of a node that strangers may reach.
func (f *findings) access(cfg *config.Server) {
	since := len(*f)
	switch {
	case cfg.PeerCA != "":
	case cfg.Auth == "strict":
		f.strictWithoutPeerTLS(cfg.Peer)
	case !local(cfg.Peer):
		f.add("access", Warn, "nodes talk in the clear, and whoever reaches "+cfg.Peer+" may become one", setPeerTLS)
	}
	if !local(cfg.GRPC) && cfg.GRPCCert == "" {
		f.add("access", Warn, "gRPC is served in the clear at "+cfg.GRPC, "set --grpc-tls-cert and --grpc-tls-key")
	}
	if !local(cfg.HTTP) && cfg.HTTPCert == "" {
		f.add("access", Warn, "the AWS protocol is served in the clear at "+cfg.HTTP, "set --http-tls-cert and --http-tls-key")
	}
	if cfg.Auth != "strict" && !(local(cfg.GRPC) && local(cfg.HTTP)) {
		f.add("access", Warn, "--auth "+cfg.Auth+": whoever reaches the node may read and write everything", `set --auth strict and make keys with "runnel key create"`)
	}
	if cfg.Auth == "strict" && cfg.AuditLog == "" {
		f.add("access", Warn, "--auth strict, and nothing keeps who did what", "set --audit-log")
	}
	if cfg.Auth == "strict" && cfg.GRPCCert != "" && cfg.GRPCClientCA == "" {
		f.add("access", Warn, "operators are known on this machine and by their keys only", "set --grpc-tls-client-ca to know them by certificates")
	}
	if cfg.Pprof && !local(cfg.Admin) {
		f.add("access", Warn, "--pprof shows the memory of the node to whoever reaches "+cfg.Admin, "turn it off, or serve --admin on this machine only")
	}
	f.sound(since, "access", "--auth %s", cfg.Auth)
}

// reached is the address that others are told.
func reached(listen, advertise string) string {
	if advertise != "" {
		return advertise
	}
	return listen
}

// local tells whether only this machine reaches an address.
func local(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	ip := net.ParseIP(host)
	return err == nil && (host == "localhost" || ip != nil && ip.IsLoopback())
}
