package workgroup

import (
	"context"
	"regexp"

	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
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

// NamedQuery returns a named query.
func (s *Store) NamedQuery(ctx context.Context, realm stream.Realm, id string) (*NamedQuery, error) {
	return s.namedQuery(ctx, realm, id, nil)
}

func (s *Store) namedQuery(ctx context.Context, realm stream.Realm, id string, txn *kv.Txn) (*NamedQuery, error) {
	q, err := kvdoc.Get[NamedQuery](ctx, s.docs, kvdoc.Key(kindNamed, realm, id), txn)
	if q == nil && err == nil {
		err = stream.Errorf(stream.CodeNotFound, "NamedQuery %s does not exist.", id)
	}
	return q, err
}

// NamedQueryIDs returns a page of a workgroup's named queries, and the token of the next page.
func (s *Store) NamedQueryIDs(ctx context.Context, realm stream.Realm, group string, page kvdoc.Page) ([]string, string, error) {
	return s.docs.Names(ctx, kvdoc.Key(kindNamedIndex, realm, group, ""), page)
}

// CreateNamedQuery stores a named query. Storing an identical one again succeeds.
func (s *Store) CreateNamedQuery(ctx context.Context, realm stream.Realm, q NamedQuery) error {
	return s.update(ctx, realm, q.WorkGroup, func(g *WorkGroup, txn *kv.Txn) error {
		key := kvdoc.Key(kindNamed, realm, q.ID)
		switch old, err := kvdoc.Get[NamedQuery](ctx, s.docs, key, txn); {
		case err != nil || old != nil && *old == q:
			return err
		case old != nil:
			return stream.Errorf(stream.CodeInvalidArgument, "Idempotent parameters do not match: the ClientRequestToken was used for another named query.")
		}
		g.NamedQueries++
		kvdoc.Put(txn, key, q)
		txn.Put = append(txn.Put, kv.Put{Key: kvdoc.Key(kindNamedIndex, realm, q.WorkGroup, q.ID)})
		return nil
	})
}

// UpdateNamedQuery changes a named query. change must keep its ID and workgroup.
func (s *Store) UpdateNamedQuery(ctx context.Context, realm stream.Realm, id string, change func(*NamedQuery)) error {
	return s.docs.Update(ctx, func(txn *kv.Txn) error {
		q, err := s.namedQuery(ctx, realm, id, txn)
		if err == nil {
			change(q)
			kvdoc.Put(txn, kvdoc.Key(kindNamed, realm, id), q)
		}
		return err
	})
}

// DeleteNamedQuery deletes a named query.
func (s *Store) DeleteNamedQuery(ctx context.Context, realm stream.Realm, id string) error {
	q, err := s.NamedQuery(ctx, realm, id)
	if err != nil {
		return err
	}
	return s.update(ctx, realm, q.WorkGroup, func(g *WorkGroup, txn *kv.Txn) error {
		_, err := s.namedQuery(ctx, realm, id, txn)
		g.NamedQueries--
		txn.Delete = [][]byte{kvdoc.Key(kindNamed, realm, id), kvdoc.Key(kindNamedIndex, realm, g.Name, id)}
		return err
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

// Statement returns a prepared statement.
func (s *Store) Statement(ctx context.Context, realm stream.Realm, group, name string) (*Statement, error) {
	found, err := kvdoc.Get[Statement](ctx, s.docs, kvdoc.Key(kindStatement, realm, group, name), nil)
	if found == nil && err == nil {
		err = stream.Errorf(stream.CodeNotFound, "PreparedStatement %s was not found in workgroup %s.", name, group)
	}
	return found, err
}

// Statements returns a page of a workgroup's prepared statements, and the token of the next page.
func (s *Store) Statements(ctx context.Context, realm stream.Realm, group string, page kvdoc.Page) ([]*Statement, string, error) {
	return kvdoc.Documents[Statement](ctx, s.docs, kvdoc.Key(kindStatement, realm, group, ""), page)
}

// PutStatement creates or replaces a prepared statement, unless allow returns an error. allow
// receives nil if the statement exists, and otherwise the error of looking it up.
func (s *Store) PutStatement(ctx context.Context, realm stream.Realm, group string, statement Statement, allow func(notFound error) error) error {
	if !statementName.MatchString(statement.Name) {
		return stream.Errorf(stream.CodeInvalidArgument, "The name of a prepared statement must match %s.", statementName)
	}
	return s.update(ctx, realm, group, func(g *WorkGroup, txn *kv.Txn) error {
		_, err := s.Statement(ctx, realm, group, statement.Name)
		if stream.CodeOf(err) == stream.CodeNotFound {
			g.Statements++
		} else if err != nil {
			return err
		}
		kvdoc.Put(txn, kvdoc.Key(kindStatement, realm, group, statement.Name), statement)
		return allow(err)
	})
}

// DeleteStatement deletes a prepared statement.
func (s *Store) DeleteStatement(ctx context.Context, realm stream.Realm, group, name string) error {
	return s.update(ctx, realm, group, func(g *WorkGroup, txn *kv.Txn) error {
		_, err := s.Statement(ctx, realm, group, name)
		g.Statements--
		txn.Delete = [][]byte{kvdoc.Key(kindStatement, realm, group, name)}
		return err
	})
}
