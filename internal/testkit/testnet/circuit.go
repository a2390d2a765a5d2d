package testnet

import (
	"net"
	"slices"
	"time"
)

// A circuit is a connection on a Fabric. Each host has a socket whose other side belongs to the fabric,
// and a goroutine for each direction carries the bytes between those:
//
//	dialer: sockets[0] <-> wires[0] <- carry -> wires[1] <-> sockets[1] :listener
type circuit struct {
	route
	sockets, wires [2]*conn

	// Fabric.mu guards these.
	broken   bool
	carriers int
}

// connect returns the dialer's socket of a new circuit. The caller holds f.mu.
func (f *Fabric) connect(r route, remote *net.TCPAddr) (net.Conn, error) {
	wire, accepted, err := f.network.connect(r.from.ip.AsSlice(), remote)
	if err != nil {
		return nil, err
	}
	c := &circuit{route: r, carriers: 2}
	c.sockets[0], c.wires[0] = newConns(wire.local, remote)
	c.sockets[1], c.wires[1] = accepted, wire
	f.circuits = append(f.circuits, c)
	go f.carry(c, r, c.wires[0], c.wires[1])
	go f.carry(c, route{r.to, r.from}, c.wires[1], c.wires[0])
	return c.sockets[0], nil
}

// carry moves the bytes of one direction, and finally the news that their sender has closed its socket.
func (f *Fabric) carry(c *circuit, r route, from, to *conn) {
	defer f.release(c)
	for buffer := make([]byte, 32<<10); ; {
		n, err := from.Read(buffer)
		time.Sleep(f.delayOf(r))
		if !f.await(c, r) || err != nil {
			_ = to.Close() // a reset may have closed it
			return
		}
		// If the receiver has closed its socket, the other direction tells the sender.
		_, _ = to.Write(buffer[:n])
	}
}

func (f *Fabric) delayOf(r route) time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.delay + r.from.delay + r.to.delay
}

// await waits while a link is silent, and reports whether the circuit still exists.
func (f *Fabric) await(c *circuit, r route) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	for (f.links[r] == Silent || f.links[c.route] == Filtered) && !c.broken {
		f.harmed++
		f.changed.Wait()
	}
	return !c.broken
}

func (f *Fabric) release(c *circuit) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if c.carriers--; c.carriers == 0 {
		f.circuits = slices.DeleteFunc(f.circuits, func(other *circuit) bool { return other == c })
	}
}

// reset ends the circuit and drops the bytes on their way. The caller holds Fabric.mu.
func (c *circuit) reset() {
	c.broken = true
	for _, wire := range c.wires {
		_ = wire.Close() // a carrier may have closed it
	}
}
