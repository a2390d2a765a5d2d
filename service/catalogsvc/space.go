package catalogsvc

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/lib/metric"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/stream"
)

const (
	// reserveBytes of each limit are left to crawlers. A crawl that fills the catalog must still be
	// able to store its error.
	reserveBytes = 128 << 10
	// fullBytes is the free space below which the catalog counts as full. It exceeds the reserve, so
	// the alarm is raised before a partition is rejected.
	fullBytes      = 2 * reserveBytes
	fillingPercent = 80

	// pagePrefix begins the names of the documents that hold partitions before format version 6.
	pagePrefix = "catalog/partitions/"
)

// space watches how much of the size limits the catalog uses. Its methods do not block.
type space struct{ broker *broker.Broker }

func (s space) remedy() string {
	if finalized(s.broker.Cluster()) {
		return "delete tables, schemas or crawlers that you no longer need, which keeps their files"
	}
	return "run `runnel cluster finalize`, after which partitions no longer count, or delete partitions or tables, which keeps their files"
}

// usage is the state of one size limit.
type usage struct {
	account     string // "" for the limit of the cluster
	used, limit int
}

func (u usage) owner() string {
	if u.account == "" {
		return "the cluster"
	}
	return "account " + u.account
}

// sizes returns the bytes of each account's metadata documents, counted as the metadata group counts
// them. Their names are PART/KIND/ACCOUNT/…; all others are under "".
func (s space) sizes() map[string]int {
	sizes := map[string]int{}
	for _, d := range s.broker.Cluster().Metadata().Documents("") {
		account := ""
		if parts := strings.SplitN(d.Name, "/", 4); len(parts) == 4 {
			account = parts[2]
		}
		sizes[account] += len(d.Name) + len(d.Value)
	}
	return sizes
}

func clusterUsage(sizes map[string]int) usage {
	u := usage{limit: metadata.MaxDocumentsBytes}
	for _, bytes := range sizes {
		u.used += bytes
	}
	return u
}

func accountUsage(sizes map[string]int, account string) usage {
	return usage{account, sizes[account], metadata.MaxAccountBytes}
}

// admit returns an error if a document, whose name is catalog/KIND/ACCOUNT/…, would grow into the
// reserve. Concurrent writes can overshoot; the metadata group enforces the limits themselves.
func (s space) admit(name string, value []byte) error {
	parts, growth := strings.SplitN(name, "/", 4), len(name)+len(value)
	if old := s.broker.LocalDocument(name); old != nil {
		growth = len(value) - len(old.Value)
	}
	if len(value) == 0 || growth <= 0 || len(parts) < 4 {
		return nil
	}
	reserve, sizes := reserveBytes, s.sizes()
	if parts[1] == "crawler" {
		reserve = 0
	}
	for _, u := range []usage{accountUsage(sizes, parts[2]), clusterUsage(sizes)} {
		if u.used+growth > u.limit-reserve {
			return stream.Errorf(stream.CodeLimitExceeded, "the catalog is full: %s has reached its limit of %d MiB; %s", u.owner(), u.limit>>20, s.remedy())
		}
	}
	return nil
}

func (s space) register(r *service.Registry) {
	s.broker.Cluster().Health().Add(s.conditions)
	r.Metrics().MustRegister(&metric.Collector[usage]{
		Metrics: []metric.Scraped[usage]{
			metric.Gauge("runnel_catalog_usage_ratio", "Used share of the catalog's size limit, for the fullest account and for the cluster.",
				[]string{"limit"}, func(u usage) float64 { return float64(u.used) / float64(u.limit) }),
		},
		Items: func(yield func(usage, ...string)) {
			sizes, fullest := s.sizes(), usage{limit: metadata.MaxAccountBytes}
			for account, bytes := range sizes {
				if account != "" {
					fullest.used = max(fullest.used, bytes)
				}
			}
			yield(fullest, "account")
			yield(clusterUsage(sizes), "cluster")
		},
	})
}

// conditions is a health.Source.
func (s space) conditions() (all []health.Condition) {
	sizes := s.sizes()
	limits := []usage{clusterUsage(sizes)}
	for account := range sizes {
		if account != "" {
			limits = append(limits, accountUsage(sizes, account))
		}
	}
	for _, u := range limits {
		percent := u.used * 100 / u.limit
		if percent < fillingPercent {
			continue
		}
		c := health.Condition{Kind: health.CatalogFilling, Subject: u.owner(), Remedy: s.remedy()}
		c.Message = fmt.Sprintf("the catalog of %s has used %d%% of its %d MiB", u.owner(), percent, u.limit>>20)
		if u.limit-u.used < fullBytes {
			c.Kind = health.CatalogFull
			c.Message = fmt.Sprintf("the catalog of %s is full at %d MiB, so new tables are rejected", u.owner(), u.limit>>20)
		}
		if table, bytes := s.largestTable(u.account); bytes >= u.limit/100 {
			c.Message += fmt.Sprintf("; the partitions of %s take %.1f MiB", table, float64(bytes)/(1<<20))
		}
		all = append(all, c)
	}
	return all
}

// largestTable returns the table whose partitions take the most space in an account, or in all if that is "".
func (s space) largestTable(account string) (table string, bytes int) {
	prefix, sizes := pagePrefix, map[string]int{}
	if account != "" {
		prefix += account + "/"
	}
	for _, d := range s.broker.Cluster().Metadata().Documents(prefix) {
		if parts := strings.Split(d.Name, "/"); len(parts) > 5 { // …/ACCOUNT/REGION/DATABASE/TABLE/…
			sizes[fmt.Sprintf("table %s.%s (%s, %s)", parts[4], parts[5], parts[2], parts[3])] += len(d.Name) + len(d.Value)
		}
	}
	if len(sizes) > 0 {
		table = slices.MaxFunc(slices.Sorted(maps.Keys(sizes)), func(a, b string) int { return cmp.Compare(sizes[a], sizes[b]) })
	}
	return table, sizes[table]
}
