package arch

import (
	"maps"
	"path/filepath"
	"testing"
)

// maxPackageLines limits a package, without its tests and generated files.
const maxPackageLines = 3000

// facades have a lower limit, so that logic goes into the packages behind them.
var facades = map[string]int{"broker": 2500}

// oversized are the packages that were larger when the limit was set, each with its own ceiling. The
// list may only shrink: add no entry and raise no number, but split the package.
var oversized = map[string]int{
	"api/awsapi/kinesis": 4200,
	"api/grpcapi":        4900,
	"broker/metadata":    5800,
	"broker/shardlog":    5400,
	"client":             6000, // every service adds methods
	"delivery/jq":        3900,
	"raftlog":            3200,
}

func TestPackageSize(t *testing.T) {
	unused := maps.Clone(oversized)
	for _, p := range packages(t) {
		size, limit := 0, maxPackageLines
		for _, name := range p.GoFiles {
			if !isGenerated(name) {
				size += lines(t, filepath.Join(p.Dir, name))
			}
		}
		if lower, ok := facades[p.rel()]; ok {
			limit = lower
		}
		if ceiling, ok := oversized[p.rel()]; ok && size > limit {
			limit = ceiling
			delete(unused, p.rel())
		}
		if size > limit {
			t.Errorf("%s has %d lines, more than %d: move one of its jobs to a package of its own", p.rel(), size, limit)
		}
	}
	for pkg := range unused {
		t.Errorf("%s is within the limit: remove it from oversized", pkg)
	}
}
