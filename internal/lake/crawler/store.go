package crawler

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/netip"
	"time"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/internal/aws/principal"
	"github.com/runnel-io/runnel/internal/aws/tags"
	"github.com/runnel-io/runnel/stream"
)

// Prefix begins the names of the crawlers' documents.
const Prefix = "catalog/crawler/"

const (
	format      = 1
	maxCrawlers = 1000 // of an account
)

// ID names a crawler.
type ID struct {
	stream.Realm
	Name string
}

// ARN returns the crawler's ARN.
func (id ID) ARN() string {
	return awsarn.New("glue", id.Realm, "crawler/"+id.Name)
}

func (id ID) document() string { return Prefix + id.Account + "/" + id.Region + "/" + id.Name }

// Owner is the caller whose rights a crawler without a bound role has: the last to have created or updated it.
type Owner principal.Principal

// MarshalJSON spells the members as the crawler's format does. Decoding ignores their case.
func (o Owner) MarshalJSON() ([]byte, error) {
	return json.Marshal(struct {
		AccessKeyID, User string
		Source            netip.Addr
		Secure            bool
		Role              auth.RoleSession `json:",omitzero"`
	}(o))
}

// Crawler is a stored crawler.
type Crawler struct {
	Format          int
	Account, Region string
	Definition
	Owner                         Owner                          `json:",omitzero"`
	Roles                         map[string]principal.Principal `json:",omitempty"` // Role by its ARN, if it is bound
	Tags                          map[string]string              `json:",omitempty"`
	Version, CreatedMs, UpdatedMs int64
	Paused                        bool    `json:",omitempty"` // the schedule is stopped
	DueMs                         int64   `json:",omitempty"` // when the next scheduled crawl starts; 0 for never
	Crawls                        []Crawl `json:",omitempty"` // the latest first
	Cluster                       string  `json:",omitempty"` // in which the schedule was set; see package restorehold
}

// ID returns the crawler's full name.
func (c *Crawler) ID() ID { return ID{stream.Realm{Account: c.Account, Region: c.Region}, c.Name} }

// Documents is the replicated storage. All reads are linearizable.
type Documents interface {
	// Get returns version 0 for a missing document.
	Get(ctx context.Context, name string) (value []byte, version uint32, err error)
	// Values returns the documents with a name prefix, in name order.
	Values(ctx context.Context, prefix string) ([][]byte, error)
	// SetDocument fails with stream.CodeFenced if the document has another version. No value deletes it.
	SetDocument(ctx context.Context, name string, version uint32, value []byte) error
}

// Runner runs crawls on this node.
type Runner interface {
	// Check returns an error if a definition's targets are invalid.
	Check(*Definition) error
	// Launch reserves room for a crawl, calls claim, and runs the crawl if claim may have succeeded.
	Launch(id ID, crawl string, claim func() error) error
}

// Store is the crawlers of a cluster. It is safe for concurrent use.
type Store struct {
	Documents Documents
	Runner    Runner
	Now       func() time.Time
	// Strict means that callers are authenticated. Otherwise no owner is stored, because anyone could
	// name a key whose rights the crawler would get when the cluster becomes strict.
	Strict bool
	// Bind, if set, returns the Roles of a crawler whose definition a caller replaces.
	Bind func(ctx context.Context, by *auth.Caller, c *Crawler, next *Definition) (map[string]principal.Principal, error)
	// Cluster, if set, returns the cluster's ID, or "" while the format version does not allow storing it.
	Cluster func() string
	// StepEnded, if set, is called after this node has recorded the end of a crawl that a trigger started.
	StepEnded func(context.Context)
}

func (s *Store) decode(value []byte) (*Crawler, error) {
	c := new(Crawler)
	if err := json.Unmarshal(value, c); err != nil || c.Format != format {
		return nil, stream.Errorf(stream.CodeUnavailable, "A crawler is stored in a format that this node cannot read. Upgrade the node.")
	}
	c.expire(s.Now())
	return c, nil
}

func (s *Store) read(ctx context.Context, id ID) (*Crawler, uint32, error) {
	value, version, err := s.Documents.Get(ctx, id.document())
	if err != nil || version == 0 {
		return nil, 0, cmp.Or[error](err, stream.Errorf(stream.CodeNotFound, "Crawler %.300s not found.", id.Name))
	}
	c, err := s.decode(value)
	return c, version, err
}

// Get returns a crawler.
func (s *Store) Get(ctx context.Context, id ID) (*Crawler, error) {
	c, _, err := s.read(ctx, id)
	return c, err
}

// List returns the crawlers of a realm by name.
func (s *Store) List(ctx context.Context, of stream.Realm) ([]Crawler, error) {
	return s.list(ctx, ID{Realm: of}.document())
}

// list returns the crawlers that it can read, also with an error.
func (s *Store) list(ctx context.Context, prefix string) (all []Crawler, err error) {
	values, err := s.Documents.Values(ctx, prefix)
	for _, value := range values {
		if c, failed := s.decode(value); failed != nil {
			err = failed
		} else {
			all = append(all, *c)
		}
	}
	return all, err
}

// errRemove is how an edit deletes the crawler.
var errRemove = errors.New("remove the crawler")

// change applies edit to a crawler, and repeats that if another change came first.
func (s *Store) change(ctx context.Context, id ID, edit func(*Crawler) error) error {
	for {
		c, version, err := s.read(ctx, id)
		if err != nil {
			return err
		}
		var value []byte
		if err = edit(c); err == nil {
			value, err = json.Marshal(c)
		}
		if err != nil && !errors.Is(err, errRemove) {
			return err
		}
		if err = s.write(ctx, id, version, value); stream.CodeOf(err) != stream.CodeFenced || ctx.Err() != nil {
			return err
		}
	}
}

// write waits out the limit on an account's changes per second, which a crawl of many partitions reaches.
func (s *Store) write(ctx context.Context, id ID, version uint32, value []byte) (err error) {
	for range 100 {
		if err = s.Documents.SetDocument(ctx, id.document(), version, value); stream.CodeOf(err) != stream.CodeOverloaded || ctx.Err() != nil {
			break
		}
		time.Sleep(30 * time.Millisecond)
	}
	return err
}

// Create stores a new crawler.
func (s *Store) Create(ctx context.Context, of stream.Realm, d Definition, by Owner, tags map[string]string) error {
	c := &Crawler{Format: format, Account: of.Account, Region: of.Region, CreatedMs: s.Now().UnixMilli()}
	if err := cmp.Or(s.define(ctx, c, d, by), c.tag(tags, nil)); err != nil {
		return err
	}
	others, err := s.Documents.Values(ctx, Prefix+of.Account+"/")
	if err != nil || len(others) >= maxCrawlers {
		return cmp.Or[error](err, stream.Errorf(stream.CodeLimitExceeded, "The account has %d crawlers, which is the limit.", maxCrawlers))
	}
	value, err := json.Marshal(c)
	if err == nil {
		err = s.write(ctx, c.ID(), 0, value)
	}
	if stream.CodeOf(err) == stream.CodeFenced {
		return stream.Errorf(stream.CodeInUse, "Crawler %s already exists.", d.Name)
	}
	return err
}

func (s *Store) define(ctx context.Context, c *Crawler, d Definition, by Owner) (err error) {
	if err := d.complete(); err != nil {
		return err
	}
	if err := cmp.Or(s.Runner.Check(&d), s.setSchedule(c, d.Schedule)); err != nil {
		return err
	}
	if s.Bind != nil {
		if c.Roles, err = s.Bind(ctx, principal.Principal(by).Caller(c.ID().Realm), c, &d); err != nil {
			return err
		}
	}
	if !s.Strict {
		by = Owner{}
	}
	c.Definition, c.Owner, c.Version, c.UpdatedMs = d, by, c.Version+1, s.Now().UnixMilli()
	return nil
}

// Update edits the definition of an idle crawler. The caller becomes its owner, so that nobody can point
// another user's rights at other data.
func (s *Store) Update(ctx context.Context, id ID, by Owner, edit func(*Definition) error) error {
	return s.change(ctx, id, func(c *Crawler) error {
		d := c.Definition
		if err := cmp.Or(c.checkIdle(), edit(&d)); err != nil {
			return err
		}
		return s.define(ctx, c, d, by)
	})
}

// Delete removes an idle crawler. Its tables stay.
func (s *Store) Delete(ctx context.Context, id ID) error {
	return s.change(ctx, id, func(c *Crawler) error { return cmp.Or(c.checkIdle(), errRemove) })
}

// Tag removes some tags of a crawler and then sets others.
func (s *Store) Tag(ctx context.Context, id ID, set map[string]string, remove []string) error {
	return s.change(ctx, id, func(c *Crawler) error { return c.tag(set, remove) })
}

var tagRules = tags.Rules{
	Check: tags.NoControlCharacters,
	TooMany: func(n int) error {
		return invalid("The crawler would have %d tags; the limit is %d.", n, tags.MaxCount)
	},
}

func (c *Crawler) tag(set map[string]string, remove []string) (err error) {
	c.Tags, err = tagRules.Apply(c.Tags, set, remove)
	return err
}
