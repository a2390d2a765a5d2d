package diagnosis

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/internal/exec/sandbox"
	"github.com/runnel-io/runnel/internal/host/cert"
	"github.com/runnel-io/runnel/internal/host/health"
)

// SlowSync is the sync latency above which a disk is reported as slow.
const SlowSync = 20 * time.Millisecond

const lowSpareBytes = 1 << 30

// Report is what only a node itself knows.
type Report struct {
	SpareBytes   *int64 // free disk space above the reserve; nil if unknown
	MeanSync     time.Duration
	Certificates map[string]time.Time // expiry times, by the setting that names the file
	Tier         Tier
	Conditions   []health.Condition // older releases report none
	// NoPrivatePaths is why the node's functions lack Lambda's /tmp and /var/task, or empty.
	NoPrivatePaths string

	// Err is why the report could not be fetched, and Remedy is what to do about that.
	Err    error
	Remedy string
}

// report checks one node. node is empty for a standalone node.
func (f *Findings) report(node string, r Report, now time.Time) {
	name := nodeName(node)
	if r.Err != nil {
		f.Add("disks", Warn, fmt.Sprintf("cannot read the metrics of %s: %v", name, r.Err), r.Remedy)
		return
	}
	f.conditions(node, r.Conditions)
	if r.NoPrivatePaths != "" {
		f.Add("functions", Warn, "functions on "+name+" have no /tmp and no /var/task: "+r.NoPrivatePaths, sandbox.ViewRemedy)
	}
	since := len(*f)
	switch spare := r.SpareBytes; {
	case spare == nil || r.has(health.DiskFull):
	case *spare <= 0: // on an older release
		*f = append(*f, Finding{
			Check: "disks", Result: Fail, Kind: string(health.DiskFull), Node: node,
			Seen: "the disk of " + name + " is full: puts are rejected", Do: "free space or enlarge the disk; puts then resume automatically",
		})
	case *spare < lowSpareBytes:
		f.Add("disks", Warn, fmt.Sprintf("%s will reject puts after another %.0f MiB", name, float64(*spare)/(1<<20)), "free space or enlarge the disk")
	}
	if r.MeanSync > SlowSync {
		f.Add("disks", Warn, fmt.Sprintf("a disk sync on %s takes %.0f ms on average", name, 1000*r.MeanSync.Seconds()), "every put waits for a sync: use a dedicated local SSD")
	}
	if !r.has(health.DiskFull) {
		f.PassIfNone(since, "disks", "%s has enough space and fast syncs", name)
	}
	for _, setting := range slices.Sorted(maps.Keys(r.Certificates)) {
		f.CheckExpiry("--"+setting+" of "+name, r.Certificates[setting], now)
	}
}

// CheckExpiry adds a finding if a certificate has expired or is due for renewal. what starts with
// the flag that names the file.
func (f *Findings) CheckExpiry(what string, at, now time.Time) {
	renew := `install a new bundle from "runnel cluster bundle" or, without bundles, renew it with "runnel cert cluster NAME..."; the node reloads the files automatically`
	if flag, _, _ := strings.Cut(what, " "); strings.HasSuffix(flag, "-ca") {
		renew = `a CA cannot be renewed: run "runnel cert cluster NAME... --cert-dir NEW_DIR", then replace the certificates of all nodes and clients together`
	}
	switch left := at.Sub(now); {
	case left <= 0:
		f.Add("certificates", Fail, fmt.Sprintf("%s expired on %s", what, at.UTC().Format(time.DateOnly)), renew)
	case left < cert.Soon:
		f.Add("certificates", Warn, fmt.Sprintf("%s expires in %d days", what, int(left.Hours()/24)), renew)
	}
}
