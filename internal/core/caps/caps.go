// Package caps defines the caps that an operator sets on streams and accounts, their stored form,
// and the errors that callers get when they meet one. The broker enforces them.
package caps

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/stream"
)

// Document names the metadata document that holds the cluster's Set as JSON.
const Document = "cluster/caps"

const (
	minBytes   = 1 << 20
	maxBytes   = 1 << 60 // leaves room for sums
	maxRegions = 100
)

// Cap limits a stream or an account. The zero value limits nothing.
type Cap struct {
	Bytes int64 `json:"bytes,omitempty"`
	// Expire makes the oldest records expire at the cap, instead of throttling puts.
	Expire bool `json:"expire,omitempty"`
	// Regions are those in which an account may create resources. Empty means all.
	Regions []string `json:"regions,omitempty"`
}

// Set holds all caps of a cluster. A stream's cap is stored by full name, so that its owner cannot
// shed the cap by deleting the stream and creating it again.
type Set struct {
	Streams  map[string]Cap `json:"streams,omitempty"`
	Accounts map[string]Cap `json:"accounts,omitempty"`
}

// IsZero reports whether c limits nothing.
func (c Cap) IsZero() bool { return c.Bytes == 0 && len(c.Regions) == 0 }

// Check returns an error if c cannot be stored.
func (c Cap) Check() error {
	switch {
	case c.Bytes != 0 && (c.Bytes < minBytes || c.Bytes > maxBytes):
		return stream.Errorf(stream.CodeValidation, "a storage cap must be between 1 MiB and 1 EiB, not %d bytes", c.Bytes)
	case c.Expire && c.Bytes == 0:
		return stream.Errorf(stream.CodeValidation, "early expiry needs a storage cap; specify a size")
	case len(c.Regions) > maxRegions:
		return stream.Errorf(stream.CodeValidation, "a cap can list at most %d regions, not %d", maxRegions, len(c.Regions))
	}
	for _, region := range c.Regions {
		if probe := "000000000000/" + region + "/name"; stream.CheckFullName(probe) != nil || stream.Hidden(probe) {
			return stream.Errorf(stream.CodeValidation, "invalid region %.100q: use a name such as eu-west-1", region)
		}
	}
	return nil
}

// CheckAccount returns an error unless id is an account ID.
func CheckAccount(id string) error {
	if stream.CheckFullName(id+"/region/name") != nil {
		return stream.Errorf(stream.CodeValidation, "invalid account %.100q: an account ID has 12 digits", id)
	}
	return nil
}

// These errors use codes that every client already handles. Only the code and the message cross
// the network, so they are recognized by their first words.
const (
	storagePrefix = "Storage cap reached: "
	regionPrefix  = "Region not allowed: "
)

// StorageError returns the error of a put that a cap throttles.
func StorageError(problem string) error {
	return stream.Errorf(stream.CodeThroughputExceeded, "%s%s. Puts resume when records expire or an operator raises the cap.", storagePrefix, problem)
}

// IsStorageError reports whether err came from StorageError, on any node.
func IsStorageError(err error) bool { return hasMessage(err, storagePrefix) }

// IsRegionError reports whether err came from Set.CheckRegion, on any node.
func IsRegionError(err error) bool { return hasMessage(err, regionPrefix) }

func hasMessage(err error, words string) bool {
	e, ok := errors.AsType[*stream.Error](err)
	return ok && strings.Contains(e.Message, words)
}

// CheckRegion returns an error unless an account may create resources in a region.
func (s *Set) CheckRegion(of stream.Realm) error {
	allowed := s.Accounts[of.Account].Regions
	// Each region stores its channels in a separate realm.
	matches := func(region string) bool {
		return region == of.Region || stream.Realm{Account: of.Account, Region: region}.Channels() == of
	}
	if len(allowed) == 0 || slices.ContainsFunc(allowed, matches) {
		return nil
	}
	return stream.Errorf(stream.CodeAccessDenied, "%saccount %s may create resources only in %s. Use an allowed region, or ask an operator to add this one.",
		regionPrefix, of.Account, strings.Join(allowed, ", "))
}

// RegionCheck returns an error unless an account may create resources in a region. Call it after
// finding that the resource does not exist, because many clients open a resource by creating it
// and ignoring "already exists".
type RegionCheck func(stream.Realm) error

// Check calls f. A nil RegionCheck allows every region.
func (f RegionCheck) Check(of stream.Realm) error {
	if f == nil {
		return nil
	}
	return f(of)
}

// FormatBytes formats a size of at least 1 MiB for messages.
func FormatBytes(bytes int64) string {
	n, units := float64(bytes)/(1<<20), "MGTPE"
	for n >= 1024 {
		n, units = n/1024, units[1:]
	}
	return fmt.Sprintf("%.4g %ciB", n, units[0])
}
