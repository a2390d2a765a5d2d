package arch

import (
	"slices"
	"strings"
)

// layers orders the top-level folders from the top down. A package may import its own folder and
// lower layers, but not another folder of its own layer. Tests may import anything.
// docs/internals/architecture.md draws the same list.
var layers = [][]string{
	{"cmd", "deploy", "examples", "test"},
	{"backup", "bench"},
	{"node"},
	{"service"},
	{"api", "objectstore"},
	{"delivery"},
	{"catalog"},
	{"client", "kv"},
	{"broker"},
	{"cluster"},
	{"raftlog"},
	{"storage", "proto"},
	{"internal"},
	{"auth", "keyring"},
	{"stream"},
}

// upward lists the exceptions: for the packages in a tree, the higher trees that they may import.
var upward = map[string][]string{
	// The only exception in the binary. The metadata group also holds the topology, and placement also
	// places replicas and leaders. Their import paths are released, so they cannot move down.
	"cluster": {"broker/metadata", "broker/placement"},

	// It starts a whole node for the tests of the client's users, who look for it beside the client.
	"client/clienttest": {"node"},

	// The tests of several folders share these, and outside internal/ their names would be frozen.
	"internal/testkit/blockmix":    {"storage"},
	"internal/testkit/clustertest": {"broker/metadata", "cluster", "raftlog", "storage"},
	"internal/testkit/simcluster":  {"broker", "cluster", "raftlog", "storage"},
	"internal/testkit/testbroker":  {"kv", "broker", "cluster", "raftlog", "storage"},
}

// folder returns the top-level folder of a package.
func folder(pkg string) string {
	first, _, _ := strings.Cut(pkg, "/")
	return first
}

// layerOf returns the index of a package's layer, or -1 if it has none.
func layerOf(pkg string) int {
	return slices.IndexFunc(layers, func(folders []string) bool { return slices.Contains(folders, folder(pkg)) })
}

// goesDown reports whether an import stays in its folder or leads to a lower layer.
func goesDown(pkg, imported string) bool {
	return layerOf(pkg) >= 0 && (folder(pkg) == folder(imported) || layerOf(pkg) < layerOf(imported))
}

// mayImport reports whether the layers or their exceptions let one package of the module import another.
func mayImport(pkg, imported string) bool {
	for tree, allowed := range upward {
		if under(pkg, tree) && under(imported, allowed...) {
			return true
		}
	}
	return goesDown(pkg, imported)
}
