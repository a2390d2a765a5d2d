// Package workgroup stores Athena's workgroups with their named queries and prepared statements.
// It checks no permissions.
package workgroup

import (
	"context"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/internal/domain/awsarn"
	"github.com/runnel-io/runnel/internal/domain/caps"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
	"github.com/runnel-io/runnel/stream"
)

// Primary is the default workgroup. It exists in every account and region, and is stored only once
// it has been changed.
const Primary = "primary"

const (
	maxWorkGroups = 1000 // in an account and region, beside Primary
	maxTags       = 50
	maxSaved      = 1000 // named queries, and prepared statements, in a workgroup
)

// The kinds of keys.
const (
	kindGroup      = "g"
	kindGroupCount = "c"
	kindNamed      = "n"
	kindNamedIndex = "i"
	kindStatement  = "p"
)

// ARN returns the ARN of a workgroup.
func ARN(realm stream.Realm, name string) string {
	return awsarn.New("athena", realm, "workgroup/"+name)
}

// WorkGroup holds the settings of a set of queries.
type WorkGroup struct {
	Name        string            `json:"name"`
	Description string            `json:"description,omitempty"`
	CreatedMs   int64             `json:"createdMs,omitempty"`
	Disabled    bool              `json:"disabled,omitempty"`
	Tags        map[string]string `json:"tags,omitempty"`

	OutputLocation  string `json:"outputLocation,omitempty"`
	ManagedResults  bool   `json:"managedResults,omitempty"` // tells clients to name no location
	Enforce         bool   `json:"enforce,omitempty"`        // the two settings above override a query's location
	MaxScannedBytes int64  `json:"maxScannedBytes,omitempty"`

	// These settings are only stored and returned.
	SelectedEngine string `json:"selectedEngine,omitempty"`
	BucketOwner    string `json:"bucketOwner,omitempty"`
	ACL            string `json:"acl,omitempty"`
	PublishMetrics bool   `json:"publishMetrics,omitempty"`

	// The counts change in the same transaction as the contents, so nothing can be added to a
	// workgroup while it is being deleted.
	NamedQueries int `json:"namedQueries,omitempty"`
	Statements   int `json:"statements,omitempty"`

	implicit bool // it is the primary workgroup, which is created by its first change
}

func defaultPrimary() *WorkGroup {
	return &WorkGroup{Name: Primary, ManagedResults: true, implicit: true}
}

// Location returns the output location of a query that asks for the given one. "" means managed results.
func (g *WorkGroup) Location(requested string) string {
	if requested == "" || g.Enforce && (g.OutputLocation != "" || g.ManagedResults) {
		return g.OutputLocation
	}
	return requested
}

func (g *WorkGroup) check() error {
	switch {
	case len(g.Tags) > maxTags:
		return stream.Errorf(stream.CodeInvalidArgument, "A workgroup can have at most %d tags.", maxTags)
	case g.ManagedResults && g.OutputLocation != "":
		return stream.Errorf(stream.CodeInvalidArgument, "A workgroup cannot have both managed query results and an OutputLocation.")
	case max(g.NamedQueries, g.Statements) > maxSaved:
		return stream.Errorf(stream.CodeInvalidArgument, "A workgroup can have at most %d named queries and %[1]d prepared statements.", maxSaved)
	}
	return nil
}

// Store holds the workgroups of all accounts and regions. It is safe for concurrent use.
type Store struct {
	// Regions, unless nil, restricts where workgroups are created.
	Regions caps.RegionCheck

	docs kvdoc.Partition
}

// NewStore returns the workgroups in a key-value store.
func NewStore(store *kv.Store) *Store {
	return &Store{docs: kvdoc.Partition{Store: store, Name: "query/workgroups"}}
}

// Get returns a workgroup.
func (s *Store) Get(ctx context.Context, realm stream.Realm, name string) (*WorkGroup, error) {
	return s.get(ctx, realm, name, nil)
}

func (s *Store) get(ctx context.Context, realm stream.Realm, name string, txn *kv.Txn) (*WorkGroup, error) {
	g, err := kvdoc.Get[WorkGroup](ctx, s.docs, kvdoc.Key(kindGroup, realm, name), txn)
	switch {
	case g != nil || err != nil:
		return g, err
	case name == Primary:
		return defaultPrimary(), nil
	}
	// Terraform recognizes a deleted workgroup by the words "is not found".
	return nil, stream.Errorf(stream.CodeNotFound, "WorkGroup %s is not found.", name)
}

// List returns a page of workgroups by name, and the token of the next page.
func (s *Store) List(ctx context.Context, realm stream.Realm, page kvdoc.Page) ([]*WorkGroup, string, error) {
	groups, next, err := kvdoc.Documents[WorkGroup](ctx, s.docs, kvdoc.Key(kindGroup, realm, ""), page)
	at, stored := slices.BinarySearchFunc(groups, Primary, func(g *WorkGroup, name string) int { return strings.Compare(g.Name, name) })
	if !stored && page.After < Primary && (next == "" || next > Primary) {
		groups = slices.Insert(groups, at, defaultPrimary())
	}
	if len(groups) > page.Limit {
		groups, next = groups[:page.Limit], groups[page.Limit-1].Name
	}
	return groups, next, err
}

// Create stores a new workgroup.
func (s *Store) Create(ctx context.Context, realm stream.Realm, g *WorkGroup) error {
	return s.docs.Update(ctx, func(txn *kv.Txn) error {
		if _, err := s.get(ctx, realm, g.Name, txn); err == nil {
			return stream.Errorf(stream.CodeInUse, "WorkGroup %s is already created.", g.Name)
		} else if stream.CodeOf(err) != stream.CodeNotFound {
			return err
		}
		if err := s.Regions.Check(realm); err != nil {
			return err
		}
		countKey := kvdoc.Key(kindGroupCount, realm)
		count, err := s.docs.Store.Get(ctx, s.docs.Name, countKey)
		if err != nil {
			return err
		}
		if count.Counter() >= maxWorkGroups {
			return stream.Errorf(stream.CodeInvalidArgument, "An account can create at most %d workgroups in a region.", maxWorkGroups)
		}
		txn.If = append(txn.If, kv.Condition{Key: countKey, Revision: count.Revision})
		txn.Add = []kv.Add{{Key: countKey, Delta: 1}}
		kvdoc.Put(txn, kvdoc.Key(kindGroup, realm, g.Name), g)
		return g.check()
	})
}

// Update changes a workgroup atomically. change may be called more than once.
func (s *Store) Update(ctx context.Context, realm stream.Realm, name string, change func(*WorkGroup) error) error {
	return s.update(ctx, realm, name, func(g *WorkGroup, _ *kv.Txn) error { return change(g) })
}

func (s *Store) update(ctx context.Context, realm stream.Realm, name string, change func(*WorkGroup, *kv.Txn) error) error {
	return s.docs.Update(ctx, func(txn *kv.Txn) error {
		g, err := s.get(ctx, realm, name, txn)
		if err != nil {
			return err
		}
		if err := change(g, txn); err != nil {
			return err
		}
		if err := s.Regions.Check(realm); err != nil && g.implicit {
			return err
		}
		kvdoc.Put(txn, kvdoc.Key(kindGroup, realm, name), g)
		return g.check()
	})
}

// NotEmpty returns the error for deleting a workgroup that has contents.
func NotEmpty(name string) error {
	return stream.Errorf(stream.CodeInUse, "WorkGroup %s is not empty. Set RecursiveDeleteOption to delete its saved queries and its history too.", name)
}

// Delete deletes a workgroup other than Primary. Unless recursive is set, it must be empty.
func (s *Store) Delete(ctx context.Context, realm stream.Realm, name string, recursive bool) error {
	return s.docs.Update(ctx, func(txn *kv.Txn) error {
		g, err := s.get(ctx, realm, name, txn)
		if err != nil {
			return err
		}
		if !recursive && g.NamedQueries+g.Statements > 0 {
			return NotEmpty(name)
		}
		ids, _, err := s.NamedQueryIDs(ctx, realm, name, kvdoc.Page{Limit: maxSaved})
		for _, id := range ids {
			txn.Delete = append(txn.Delete, kvdoc.Key(kindNamed, realm, id), kvdoc.Key(kindNamedIndex, realm, name, id))
		}
		if g.Statements > 0 {
			txn.DeleteRanges = []kv.Range{kv.Prefix(kvdoc.Key(kindStatement, realm, name, ""))}
		}
		txn.Delete = append(txn.Delete, kvdoc.Key(kindGroup, realm, name))
		txn.Add = []kv.Add{{Key: kvdoc.Key(kindGroupCount, realm), Delta: -1}}
		return err
	})
}
