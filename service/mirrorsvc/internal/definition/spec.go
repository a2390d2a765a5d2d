package definition

import (
	"cmp"
	"net/url"
	"path"
	"slices"
	"strings"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/leases"
	"github.com/runnel-io/runnel/stream"
)

const (
	maxNameBytes     = 64
	maxTextBytes     = 2048
	maxLeaseTables   = 20
	defaultReadShare = 0.5
	minReadShare     = 0.05
	maxReadShare     = 1000
)

// Spec is the stored form of runnel.v1.MirrorSpec, which documents its fields.
type Spec struct {
	From           string   `json:"from"`
	Streams        []string `json:"streams"`
	SourceRegion   string   `json:"sourceRegion"`
	Region         string   `json:"region"`
	Account        string   `json:"account"`
	Secret         string   `json:"secret,omitempty"`
	TLSSecret      string   `json:"tlsSecret,omitempty"`
	KeyID          string   `json:"keyId,omitempty"`
	AllowClearText bool     `json:"allowClearText,omitempty"`
	ReadShare      float64  `json:"readShare"`
	FanOut         bool     `json:"fanOut,omitempty"`
	LeaseTables    []string `json:"leaseTables,omitempty"`
	LeaseEndpoint  string   `json:"leaseEndpoint,omitempty"`
}

// SpecOf converts a message, and fills in the defaults that need no source.
func SpecOf(m *runnelv1.MirrorSpec, home stream.Realm) Spec {
	return Spec{
		From: m.GetFrom(), Streams: m.GetStreams(), SourceRegion: m.GetSourceRegion(),
		Region: cmp.Or(m.GetRegion(), home.Region), Account: cmp.Or(m.GetAccount(), home.Account),
		Secret: m.GetSecret(), TLSSecret: m.GetTlsSecret(), KeyID: m.GetKeyId(), AllowClearText: m.GetAllowClearText(),
		ReadShare: cmp.Or(m.GetReadShare(), defaultReadShare), FanOut: m.GetFanOut(), LeaseTables: m.GetLeaseTables(), LeaseEndpoint: m.GetLeaseEndpoint(),
	}
}

// Message reverses SpecOf.
func (s *Spec) Message() *runnelv1.MirrorSpec {
	return &runnelv1.MirrorSpec{
		From: s.From, Streams: s.Streams, SourceRegion: s.SourceRegion, Region: s.Region, Account: s.Account,
		Secret: s.Secret, TlsSecret: s.TLSSecret, KeyId: s.KeyID, AllowClearText: s.AllowClearText,
		ReadShare: s.ReadShare, FanOut: s.FanOut, LeaseTables: s.LeaseTables, LeaseEndpoint: s.LeaseEndpoint,
	}
}

// Realm is where the copies are.
func (s *Spec) Realm() stream.Realm { return stream.Realm{Account: s.Account, Region: s.Region} }

// Selects reports whether the mirror copies the stream with a name.
func (s *Spec) Selects(name string) bool {
	return slices.ContainsFunc(s.Streams, func(pattern string) bool { return Matches(pattern, name) })
}

// AcceptsEncrypted reports whether the mirror may copy encrypted records.
func (s *Spec) AcceptsEncrypted() bool { return s.KeyID != "" || s.AllowClearText }

// IsPattern reports whether an element of Spec.Streams can match several names.
func IsPattern(text string) bool { return strings.Contains(text, "*") }

// Matches reports whether an element of Spec.Streams matches a name.
func Matches(pattern, name string) bool {
	ok, _ := path.Match(pattern, name) // Check allows no special character but *
	return ok
}

// CheckName validates the name of a mirror.
func CheckName(name string) error {
	if len(name) > maxNameBytes || stream.CheckName(name) != nil {
		return invalid(`invalid mirror name %.100q: use 1 to %d letters, digits, "_", "." or "-"`, name, maxNameBytes)
	}
	return nil
}

// Check validates a spec whose local defaults are filled in.
func (s *Spec) Check() error {
	switch {
	case s.From == "":
		return invalid("a mirror needs a source: the URL of a Kinesis endpoint, or HOST:PORT of a Runnel's gRPC API")
	case max(len(s.From), len(s.LeaseEndpoint), len(s.KeyID), len(s.Secret), len(s.TLSSecret)) > maxTextBytes:
		return invalid("an address, a key ID or the name of a secret can have at most %d bytes", maxTextBytes)
	case strings.ContainsAny(s.From+s.LeaseEndpoint, "@?#"): // not quoted, because it may hold a password
		return invalid("an address must not contain credentials, a query or a fragment; name a secret for the credentials")
	case s.LeaseEndpoint != "" && !IsHTTP(s.LeaseEndpoint):
		return invalid("the lease endpoint %q is not an http or https URL", s.LeaseEndpoint)
	case s.TLSSecret != "" && !strings.HasPrefix(s.From, "https://") && !strings.HasPrefix(s.From, "grpcs://"):
		return invalid("a TLS secret needs a source that begins with https:// or grpcs://")
	case len(s.Streams) == 0 || len(s.Streams) > MaxStreams:
		return invalid("a mirror needs 1 to %d stream names or patterns, not %d", MaxStreams, len(s.Streams))
	case len(s.LeaseTables) > maxLeaseTables:
		return invalid("a mirror can copy at most %d lease tables, not %d", maxLeaseTables, len(s.LeaseTables))
	case !(s.ReadShare >= minReadShare && s.ReadShare <= maxReadShare):
		return invalid("the read share must be between %v and %v, not %v; 1 is all of a shard's read limit", minReadShare, maxReadShare, s.ReadShare)
	case s.KeyID != "" && s.AllowClearText:
		return invalid("choose either a local key or clear text, not both")
	case !validRealm(s.Account, s.Region):
		return invalid("invalid account %.50q or region %.50q: expected 12 digits, and a name such as eu-west-1", s.Account, s.Region)
	case s.SourceRegion != "" && !validRealm(s.Account, s.SourceRegion):
		return invalid("invalid source region %.50q: expected a name such as eu-west-1", s.SourceRegion)
	}
	for _, pattern := range s.Streams {
		if stream.CheckName(strings.ReplaceAll(pattern, "*", "x")) != nil {
			return invalid(`invalid stream name or pattern %.200q: use up to 128 letters, digits, "_", "." or "-", and * for any text`, pattern)
		}
	}
	for _, table := range s.LeaseTables {
		if err := leases.CheckTable(table); err != nil {
			return err
		}
	}
	return nil
}

// IsHTTP reports whether an address is an http or https URL.
func IsHTTP(address string) bool {
	u, err := url.Parse(address)
	return err == nil && u.Host != "" && (u.Scheme == "http" || u.Scheme == "https")
}

func validRealm(account, region string) bool {
	full := account + "/" + region + "/x"
	return stream.CheckFullName(full) == nil && !stream.Hidden(full)
}

func invalid(format string, args ...any) error {
	return stream.Errorf(stream.CodeValidation, format, args...)
}
