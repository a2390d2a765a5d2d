package testnet

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"sync"
	"syscall"
	"time"
)

// Fabric is a network in memory whose links take time and can fail. It needs a testing/synctest bubble,
// but not Simulate, and uses no real port, so its addresses are the same in every run. It is safe for
// concurrent use.
type Fabric struct {
	network *network
	delay   time.Duration

	mu       sync.Mutex
	changed  *sync.Cond // a link has changed, or a circuit has been reset
	hosts    []*Host
	links    map[route]Link
	circuits []*circuit
	harmed   int
}

// Link is the state of one direction between two hosts.
type Link uint8

const (
	// Up delivers all bytes after the fabric's delay.
	Up Link = iota
	// Silent delivers nothing and reports nothing. As with TCP, the bytes arrive late if the link comes up again.
	Silent
	// Rejecting resets the connections between the hosts, and makes dials fail at once.
	Rejecting
	// Filtered is a firewall in front of the target's ports. Connections that the source opens are silent,
	// whereas those that the target opens work.
	Filtered
	// Refusing is Filtered with a firewall that resets those connections, and refuses new ones as if nothing
	// were listening.
	Refusing
)

type route struct{ from, to *Host }

// NewFabric returns a fabric without hosts. Bytes take between one and two delays from host to host.
func NewFabric(delay time.Duration) *Fabric {
	f := &Fabric{network: newNetwork(), delay: delay, links: map[route]Link{}}
	f.changed = sync.NewCond(&f.mu)
	return f
}

// Host is a machine on a Fabric.
type Host struct {
	fabric *Fabric
	ip     netip.Addr

	// fabric.mu guards these.
	listeners []net.Listener
	crashed   bool
	delay     time.Duration
}

// AddHost returns a new host with a loopback address of its own. A fabric has room for 254.
func (f *Fabric) AddHost() *Host {
	f.mu.Lock()
	defer f.mu.Unlock()
	h := &Host{fabric: f, ip: netip.AddrFrom4([4]byte{127, 77, 0, byte(len(f.hosts) + 1)})}
	f.hosts = append(f.hosts, h)
	return h
}

// Set changes the link from one host to another. The opposite direction stays as it is.
func (f *Fabric) Set(from, to *Host, l Link) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.links[route{from, to}] = l
	for _, c := range f.circuits {
		if (l == Rejecting || l == Refusing) && c.route == (route{from, to}) || l == Rejecting && c.route == (route{to, from}) {
			f.harmed++
			c.reset()
		}
	}
	f.changed.Broadcast()
}

// SetDelay adds a delay to all bytes that a host sends or receives. Heal does not remove it.
func (h *Host) SetDelay(d time.Duration) {
	h.fabric.mu.Lock()
	defer h.fabric.mu.Unlock()
	h.delay = d
}

// Heal brings all links up.
func (f *Fabric) Heal() {
	f.mu.Lock()
	defer f.mu.Unlock()
	clear(f.links)
	f.changed.Broadcast()
}

// Harmed returns how often a fault has held up bytes, or has ended or prevented a connection.
func (f *Fabric) Harmed() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.harmed
}

// Addr returns the address of a port of the host.
func (h *Host) Addr(port uint16) string { return netip.AddrPortFrom(h.ip, port).String() }

// Listen listens at a port. It also ends the effect of Crash, because a new process has started.
func (h *Host) Listen(port uint16) (net.Listener, error) {
	l, err := h.fabric.network.listen(h.Addr(port))
	if err != nil {
		return nil, err
	}
	h.fabric.mu.Lock()
	defer h.fabric.mu.Unlock()
	h.listeners, h.crashed = append(h.listeners, l), false
	return l, nil
}

// Crash closes the host's listeners and connections, as the kernel does for a killed process, and makes its
// dials fail. The peers learn of it only over links that are up.
func (h *Host) Crash() {
	f := h.fabric
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, l := range h.listeners {
		_ = l.Close() // its server may have closed it
	}
	h.listeners, h.crashed = nil, true
	for _, c := range f.circuits {
		for i, end := range []*Host{c.from, c.to} {
			if end == h {
				f.harmed++
				_ = c.sockets[i].Close() // its owner may have closed it
			}
		}
	}
}

// Dial connects the host to an address of the fabric. It waits while either direction is silent.
func (h *Host) Dial(ctx context.Context, addr string) (net.Conn, error) {
	parsed, err := netip.ParseAddrPort(addr)
	if err != nil {
		return nil, opError("dial", nil, err)
	}
	f, remote := h.fabric, net.TCPAddrFromAddrPort(parsed)
	defer context.AfterFunc(ctx, f.wake)()
	f.mu.Lock()
	defer f.mu.Unlock()
	i := slices.IndexFunc(f.hosts, func(other *Host) bool { return other.ip == parsed.Addr() })
	if i < 0 {
		return nil, opError("dial", remote, syscall.EHOSTUNREACH)
	}
	for to := f.hosts[i]; ; f.changed.Wait() {
		link := f.links[route{h, to}]
		if back := f.links[route{to, h}]; back == Silent || back == Rejecting {
			link = max(link, back)
		}
		switch {
		case ctx.Err() != nil:
			return nil, opError("dial", remote, ctx.Err())
		case h.crashed:
			return nil, opError("dial", remote, syscall.ENETDOWN)
		case link == Up:
			return f.connect(route{h, to}, remote)
		}
		f.harmed++
		if link == Rejecting { // not ECONNREFUSED, which proves to a node that its peer's process has ended
			return nil, opError("dial", remote, syscall.EHOSTUNREACH)
		}
		if link == Refusing {
			return nil, opError("dial", remote, syscall.ECONNREFUSED)
		}
	}
}

func (f *Fabric) wake() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.changed.Broadcast()
}
