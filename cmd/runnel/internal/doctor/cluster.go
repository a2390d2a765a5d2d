package doctor

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/scrape"
	"github.com/runnel-io/runnel/node/diagnosis"
	"github.com/runnel-io/runnel/stream"
)

const scrapeTimeout = 5 * time.Second

// Status returns the state of a cluster. client.Client implements it.
type Status interface {
	ClusterStatus(ctx context.Context) (client.ClusterStatus, error)
}

// Cluster checks a running cluster. alone is the admin address to use if the node is standalone.
// It reads the nodes' metrics rather than DoctorService, which older nodes lack.
func Cluster(ctx context.Context, c Status, alone string, now func() time.Time) []Finding {
	s, err := c.ClusterStatus(ctx)
	var rejected *stream.Error
	switch {
	case errors.As(err, &rejected) && rejected.Code == stream.CodeInvalidArgument:
		return diagnosis.Standalone(reports(ctx, []string{alone})[0], now())
	case err != nil:
		return unreachable(err)
	}
	addrs := make([]string, len(s.Nodes))
	for i := range s.Nodes {
		if n := &s.Nodes[i]; n.Reached {
			addrs[i] = n.Admin
		}
	}
	return diagnosis.Cluster(&s, reports(ctx, addrs), now())
}

func unreachable(err error) []Finding {
	return []Finding{{
		Check: "cluster", Result: Fail, Seen: err.Error(),
		Do: "start a node or set --endpoint; add --tls-ca if the node uses TLS, and --key or --tls-cert for operator access",
	}}
}

// reports builds a report from the metrics at each admin address.
func reports(ctx context.Context, addrs []string) []diagnosis.Report {
	var all []diagnosis.Report
	for _, a := range scrape.All(ctx, scrapeTimeout, addrs) {
		r := diagnosis.Report{
			Err: a.Err, Remedy: "run this command on a machine that can reach the admin addresses", Certificates: map[string]time.Time{},
		}
		if spare, ok := a.Metrics.Value("runnel_store_spare_bytes"); ok {
			r.SpareBytes = new(int64(spare))
		}
		mean, _ := a.Metrics.Mean("runnel_log_sync_seconds")
		r.MeanSync = time.Duration(mean * float64(time.Second))
		for _, c := range a.Metrics["runnel_certificate_expiry_timestamp_seconds"] {
			r.Certificates[c.Labels["setting"]] = time.Unix(int64(c.Value), 0)
		}
		r.Tier = tierReport(a.Metrics)
		all = append(all, r)
	}
	return all
}

func tierReport(m scrape.Metrics) diagnosis.Tier {
	enabled, _ := m.Value("runnel_tier_enabled")
	failing, _ := m.Value("runnel_tier_failing_seconds")
	damaged, _ := m.Value("runnel_tier_damaged_reads_total")
	return diagnosis.Tier{
		Enabled: enabled == 1, FailingFor: time.Duration(failing * float64(time.Second)), DamagedReads: uint64(damaged),
		Needed: slices.ContainsFunc(m["runnel_tier_evicted_bytes"], func(s scrape.Sample) bool { return s.Value > 0 }),
	}
}
