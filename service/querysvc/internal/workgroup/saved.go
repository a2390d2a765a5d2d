package workgroup

import (
	"context"
	"regexp"
	"strings"

	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
	"github.com/runnel-io/runnel/service/internal/resource"
	"github.com/runnel-io/runnel/stream"
)

// NamedQuery is saved SQL text.
type NamedQuery struct {
	ID          string `json:"id"`
	WorkGroup   string `json:"workGroup"`
	Name        string `json:"name"`
	Description string `json:"description,omitempty"`
	Database    string `json:"database"`
	SQL         string `json:"sql"`
}

var namedQueries = resource.Definition[NamedQuery]{
	Partition: partition, Kind: "n", Noun: "NamedQuery",
	Repeats: func(stored, q *NamedQuery) bool { return *stored == *q },
	Exists: func(stream.Realm, string) error {
		return stream.Errorf(stream.CodeInvalidArgument, "Idempotent parameters do not match: the ClientRequestToken was used for another named query.")
	},
}

// indexKey is the key of the empty row that lists a named query in its workgroup.
func indexKey(realm stream.Realm, group, id string) []byte { return kvdoc.Key("i", realm, group, id) }

// NamedQuery returns a named query.
func (s *Store) NamedQuery(ctx context.Context, realm stream.Realm, id string) (*NamedQuery, error) {
	return s.named.Get(ctx, realm, id)
}

// NamedQueryIDs returns a page of a workgroup's named queries, and the token of the next page.
func (s *Store) NamedQueryIDs(ctx context.Context, realm stream.Realm, group string, page kvdoc.Page) ([]string, string, error) {
	return s.rows.Names(ctx, indexKey(realm, group, ""), page)
}

// CreateNamedQuery stores a named query. Storing an identical one again succeeds.
func (s *Store) CreateNamedQuery(ctx context.Context, realm stream.Realm, q NamedQuery) error {
	return s.changeContents(ctx, realm, q.WorkGroup, func(g *WorkGroup, txn *kv.Txn) error {
		stored, err := s.named.In(txn).Create(ctx, realm, q.ID, &q)
		if stored == &q {
			g.NamedQueries++
			txn.Put = append(txn.Put, kv.Put{Key: indexKey(realm, g.Name, q.ID)})
		}
		return err
	})
}

// UpdateNamedQuery changes a named query. change must keep its ID and workgroup.
func (s *Store) UpdateNamedQuery(ctx context.Context, realm stream.Realm, id string, change func(*NamedQuery)) error {
	_, err := s.named.Update(ctx, realm, id, func(q *NamedQuery) error {
		change(q)
		return nil
	})
	return err
}

// DeleteNamedQuery deletes a named query.
func (s *Store) DeleteNamedQuery(ctx context.Context, realm stream.Realm, id string) error {
	q, err := s.NamedQuery(ctx, realm, id)
	if err != nil {
		return err
	}
	return s.changeContents(ctx, realm, q.WorkGroup, func(g *WorkGroup, txn *kv.Txn) error {
		g.NamedQueries--
		txn.Delete = append(txn.Delete, indexKey(realm, g.Name, id))
		return s.named.In(txn).Delete(ctx, realm, id)
	})
}

// Statement is a prepared statement.
type Statement struct {
	Name        string `json:"name"`
	Description string `json:"description,omitempty"`
	SQL         string `json:"sql"`
	ModifiedMs  int64  `json:"modifiedMs"`
}

var statementName = regexp.MustCompile(`^[a-zA-Z_][a-zA-Z0-9_@:]{0,255}$`)

// statements are named WORKGROUP/NAME.
var statements = resource.Definition[Statement]{Partition: partition, Kind: "p", NotFound: func(_ stream.Realm, path string) error {
	group, name, _ := strings.Cut(path, "/")
	return stream.Errorf(stream.CodeNotFound, "PreparedStatement %s was not found in workgroup %s.", name, group)
}}

// Statement returns a prepared statement.
func (s *Store) Statement(ctx context.Context, realm stream.Realm, group, name string) (*Statement, error) {
	return s.statements.Get(ctx, realm, group+"/"+name)
}

// Statements returns a page of a workgroup's prepared statements, and the token of the next page.
func (s *Store) Statements(ctx context.Context, realm stream.Realm, group string, page kvdoc.Page) ([]*Statement, string, error) {
	return s.statements.List(ctx, realm, page, group)
}

// PutStatement creates or replaces a prepared statement, unless allow returns an error. allow
// receives nil if the statement exists, and otherwise the error of looking it up.
func (s *Store) PutStatement(ctx context.Context, realm stream.Realm, group string, statement Statement, allow func(notFound error) error) error {
	if !statementName.MatchString(statement.Name) {
		return stream.Errorf(stream.CodeInvalidArgument, "The name of a prepared statement must match %s.", statementName)
	}
	path := group + "/" + statement.Name
	return s.changeContents(ctx, realm, group, func(g *WorkGroup, txn *kv.Txn) error {
		_, err := s.statements.In(txn).Change(ctx, realm, path, func(old *Statement, _ *kv.Txn) (*Statement, error) {
			if old != nil {
				return &statement, allow(nil)
			}
			g.Statements++
			return &statement, allow(statements.NotFound(realm, path))
		})
		return err
	})
}

// DeleteStatement deletes a prepared statement.
func (s *Store) DeleteStatement(ctx context.Context, realm stream.Realm, group, name string) error {
	return s.changeContents(ctx, realm, group, func(g *WorkGroup, txn *kv.Txn) error {
		g.Statements--
		return s.statements.In(txn).Delete(ctx, realm, group+"/"+name)
	})
}
