package roster

import (
	"crypto/rand"
	"maps"
	"slices"
	"sync"
	"time"
)

// report is what a node says about itself.
type report struct {
	Unavailable bool     `json:"unavailable,omitempty"`
	Declined    []uint64 `json:"declined,omitempty"` // hashes of consumer groups' names, ascending
}

type request struct {
	Node    string `json:"node"`
	Report  report `json:"report"`
	Version string `json:"version"` // of the last response
}

type response struct {
	// Version is empty in a partial response, whose leader may not have heard from every node yet.
	Version string `json:"version"`
	// Reports is keyed by node. It is nil if the request had the current version.
	Reports map[string]report `json:"reports,omitempty"`
}

// warmUp is the time in which every running node reports at least once.
const warmUp = 2 * interval

// registry holds the reports in the metadata leader's memory. It is safe for concurrent use.
type registry struct {
	mu          sync.Mutex
	term        uint64
	began, last time.Time // the first and the latest of an unbroken series of requests
	version     string
	reports     map[string]report
	heard       map[string]time.Time
}

// exchange records a node's report and returns those of all nodes.
func (g *registry) exchange(req request, term uint64, now time.Time) (resp response) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if term != g.term || now.Sub(g.last) > warmUp { // if all were silent, this node may have been frozen
		g.term, g.began = term, now
		g.reports, g.heard = map[string]report{}, map[string]time.Time{}
	}
	old, known := g.reports[req.Node]
	changed := !known || old.Unavailable != req.Report.Unavailable || !slices.Equal(old.Declined, req.Report.Declined)
	g.reports[req.Node], g.heard[req.Node], g.last = req.Report, now, now
	for node, at := range g.heard {
		if now.Sub(at) > lifetime {
			delete(g.reports, node)
			delete(g.heard, node)
			changed = true
		}
	}
	if changed {
		g.version = rand.Text()
	}
	if now.Sub(g.began) >= warmUp {
		resp.Version = g.version
	}
	if req.Version != g.version {
		resp.Reports = maps.Clone(g.reports)
	}
	return resp
}
