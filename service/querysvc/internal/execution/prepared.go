package execution

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/service/querysvc/internal/executor"
	"github.com/runnel-io/runnel/service/querysvc/internal/workgroup"
)

// preparedStatements serves PREPARE, EXECUTE and DEALLOCATE. They need the same permissions as the
// corresponding API operations.
type preparedStatements struct {
	store  *workgroup.Store
	caller executor.Caller
	group  string
	now    func() time.Time
}

func (p preparedStatements) authorize(verb string) error {
	return p.caller.Authorize("athena:"+verb+"PreparedStatement", workgroup.ARN(p.caller.Realm, p.group))
}

func (p preparedStatements) Get(ctx context.Context, name string) (string, error) {
	if err := p.authorize("Get"); err != nil {
		return "", err
	}
	statement, err := p.store.Statement(ctx, p.caller.Realm, p.group, name)
	if err != nil {
		return "", err
	}
	return statement.SQL, nil
}

func (p preparedStatements) Put(ctx context.Context, name, sql string) error {
	statement := workgroup.Statement{Name: name, SQL: sql, ModifiedMs: p.now().UnixMilli()}
	return p.store.PutStatement(ctx, p.caller.Realm, p.group, statement, func(notFound error) error {
		if notFound != nil {
			return p.authorize("Create")
		}
		return p.authorize("Update")
	})
}

func (p preparedStatements) Delete(ctx context.Context, name string) error {
	if err := p.authorize("Delete"); err != nil {
		return err
	}
	return p.store.DeleteStatement(ctx, p.caller.Realm, p.group, name)
}
