package bucketclaim

import (
	"bytes"
	"maps"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/host/health"
)

// Metadata is the local state of a running or a stopped node.
type Metadata interface {
	Documents(prefix string) []*broker.Document
}

// Expiring returns the claims whose lifecycle rules delete something, by bucket name. It does not block.
func Expiring(m Metadata) map[string]Claim {
	all := map[string]Claim{}
	for _, doc := range m.Documents(prefix) {
		if !bytes.Contains(doc.Value, []byte(ExpiryCluster)) { // saves decoding most claims
			continue
		}
		if c, _ := decode(doc); c.Settings[ExpiryCluster] != "" {
			all[strings.TrimPrefix(doc.Name, prefix)] = c
		}
	}
	return all
}

// PausedByRestore returns the buckets whose expiry rules were set in a cluster with another ID.
func PausedByRestore(m Metadata, cluster string) (all []health.Paused) {
	claims := Expiring(m)
	for _, name := range slices.Sorted(maps.Keys(claims)) {
		if claims[name].Settings[ExpiryCluster] != cluster {
			all = append(all, health.Paused{Type: "bucket expiry", Name: name})
		}
	}
	return all
}
