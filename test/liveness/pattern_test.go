package liveness

import (
	"fmt"
	"math/bits"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/internal/testkit/testnet"
)

// pattern is a set of faults. Nodes are numbered from 0.
type pattern struct {
	size  int
	links map[[2]int]testnet.Link // from, to
	// These list nodes.
	slowDisks, slowLinks, full []int
}

// linkPattern returns the pattern of three nodes whose six one-way links are the low bits of n. The next
// bit chooses between lost packets and a firewall, which drops or refuses.
func linkPattern(n uint64, rng *rand.Rand) pattern {
	p := pattern{size: 3, links: map[[2]int]testnet.Link{}}
	for bit, link := range p.pairs() {
		if n>>bit&1 == 0 {
			continue
		}
		if p.links[link] = testnet.Silent; n>>6&1 == 1 {
			p.links[link] = []testnet.Link{testnet.Filtered, testnet.Refusing}[rng.IntN(2)]
		}
	}
	return p
}

// randomPattern breaks up to half of the links, and makes a node slow or full in half of the patterns.
func randomPattern(size int, rng *rand.Rand) pattern {
	p := pattern{size: size, links: map[[2]int]testnet.Link{}}
	share := rng.Float64() / 2
	for _, link := range p.pairs() {
		if rng.Float64() < share {
			p.links[link] = []testnet.Link{testnet.Silent, testnet.Filtered, testnet.Filtered, testnet.Refusing}[rng.IntN(4)]
		}
	}
	switch node := []int{rng.IntN(size)}; rng.IntN(6) {
	case 0:
		p.slowDisks = node
	case 1:
		p.slowLinks = node
	case 2:
		p.full = node
	}
	return p
}

func (p pattern) pairs() (pairs [][2]int) {
	for from := range p.size {
		for to := range p.size {
			if from != to {
				pairs = append(pairs, [2]int{from, to})
			}
		}
	}
	return pairs
}

func (p pattern) String() string {
	names := map[testnet.Link]string{testnet.Silent: "loses packets", testnet.Filtered: "is filtered", testnet.Refusing: "is refused"}
	var parts []string
	for _, link := range p.pairs() {
		if state := p.links[link]; state != testnet.Up {
			parts = append(parts, fmt.Sprintf("%d to %d %s", link[0], link[1], names[state]))
		}
	}
	return fmt.Sprintf("links: %s; slow disks %v; slow links %v; full %v", strings.Join(parts, ", "), p.slowDisks, p.slowLinks, p.full)
}

// calls reports whether a node can call another directly. A call needs packets in both directions.
func (p pattern) calls(from, to int) bool {
	return p.links[[2]int{from, to}] == testnet.Up && p.links[[2]int{to, from}] != testnet.Silent
}

// reaches reports whether a node can call another directly or through one relay.
func (p pattern) reaches(from, to int) bool {
	for relay := range p.size { // either end counts as a relay for the direct link
		if p.calls(from, relay) && p.calls(relay, to) {
			return true
		}
	}
	return false
}

// majorities returns the majorities of the voters in which every node can call every other directly.
func (p pattern) majorities(voters []int) (found [][]int) {
	for set := range uint(1) << len(voters) {
		if bits.OnesCount(set) != len(voters)/2+1 {
			continue
		}
		var nodes []int
		connected := true
		for i, node := range voters {
			if set>>i&1 == 1 {
				connected = connected && !slices.ContainsFunc(nodes, func(other int) bool { return !p.calls(node, other) || !p.calls(other, node) })
				nodes = append(nodes, node)
			}
		}
		if connected {
			found = append(found, nodes)
		}
	}
	return found
}

// covers reports whether a node is within one relay, both ways, of a connected majority of the voters. A
// full node is in no such majority.
func (p pattern) covers(node int, voters []int) bool {
	return slices.ContainsFunc(p.majorities(voters), func(majority []int) bool {
		return !slices.ContainsFunc(majority, func(other int) bool {
			return slices.Contains(p.full, other) || !p.reaches(node, other) || !p.reaches(other, node)
		})
	})
}

// mayElect reports whether any voter reaches a majority.
func (p pattern) mayElect(voters []int) bool {
	return slices.ContainsFunc(voters, func(leader int) bool {
		return 2*len(slices.DeleteFunc(slices.Clone(voters), func(other int) bool { return !p.reaches(leader, other) })) > len(voters)
	})
}

// single reports whether all broken links are between two nodes, or all belong to one node.
func (p pattern) single() bool {
	for node := range p.size {
		if !slices.ContainsFunc(p.pairs(), func(link [2]int) bool { return p.links[link] != testnet.Up && link[0] != node && link[1] != node }) {
			return len(p.slowDisks)+len(p.slowLinks)+len(p.full) == 0
		}
	}
	return false
}
