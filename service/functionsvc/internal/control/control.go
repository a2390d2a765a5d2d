// Package control creates, updates and deletes functions, for the Lambda API and for gRPC.
package control

import (
	"context"
	"crypto/rand"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/runnel-io/runnel/internal/aws/messaging"
	"github.com/runnel-io/runnel/internal/aws/principal"
	"github.com/runnel-io/runnel/internal/core/caps"
	"github.com/runnel-io/runnel/service/functionsvc/internal/invoker"
	"github.com/runnel-io/runnel/service/functionsvc/internal/spool"
	"github.com/runnel-io/runnel/service/functionsvc/internal/store"
	"github.com/runnel-io/runnel/stream"
)

const (
	// UploadAction is the right to choose what a function executes. It is not a lambda: action, so that
	// a policy copied from AWS does not grant running code on the nodes.
	UploadAction = "runnel:UploadFunctionCode"
	// maxUploads limits the zip files that a node checks and stores at once.
	maxUploads = 2
)

// Authorize returns an error unless the caller may apply an action to a resource.
type Authorize = func(action, resource string) error

// Manager validates and applies changes. It checks UploadAction; its callers check the action of
// their own operation. It is safe for concurrent use.
type Manager struct {
	// Accounts, unless nil, lists the accounts that may upload. A function runs on a node's machine,
	// so a policy that allows everything within a guest account is not enough.
	Accounts []string
	// Regions, unless nil, restricts where functions are created.
	Regions caps.RegionCheck
	// OnDelete, unless nil, is called after a function, a version or an alias was deleted.
	OnDelete func(context.Context, store.Ref)

	Roles     principal.Roles // may be nil
	Messaging *messaging.Client
	Spool     spool.Dir

	store   *store.Store
	invoker *invoker.Invoker
	now     func() time.Time
	uploads chan struct{}
}

// New returns a Manager.
func New(s *store.Store, v *invoker.Invoker, now func() time.Time) *Manager {
	return &Manager{store: s, invoker: v, now: now, uploads: make(chan struct{}, maxUploads)}
}

// Enabled returns an error that names the flag unless this node accepts uploads.
func (m *Manager) Enabled() error { return m.invoker.Enabled() }

// MayUpload returns an error unless the caller may choose the code of an account's function or layer.
func (m *Manager) MayUpload(may Authorize, account, arn string) error {
	if err := m.Enabled(); err != nil {
		return err
	}
	if m.Accounts != nil && !slices.Contains(m.Accounts, account) {
		return stream.Errorf(stream.CodeAccessDenied, "Account %s may not upload functions. An operator can allow it with --function-accounts.", account)
	}
	return may(UploadAction, arn)
}

// Create creates a function. If it exists, the error has stream.CodeInUse.
func (m *Manager) Create(ctx context.Context, may Authorize, ref store.Ref, c Change) (*store.Function, error) {
	if err := m.MayUpload(may, ref.Account, ref.ARN()); err != nil {
		return nil, err
	}
	switch {
	case c.Zip == nil || c.Runtime == nil:
		return nil, invalid("A new function needs code and a Runtime.")
	case m.invoker.Installed(ref):
		return nil, stream.Errorf(stream.CodeInUse, "The operator has installed a function named %s with --functions. Choose another name.", ref.Name)
	}
	return m.save(ctx, may, ref, c, func(old *store.Function) (*store.Function, error) {
		if old != nil {
			return nil, stream.Errorf(stream.CodeInUse, "Function already exist: %s", ref.Name) // tools match AWS's wording
		}
		if err := m.Regions.Check(ref.Realm); err != nil {
			return nil, err
		}
		return &store.Function{Ref: ref, ID: rand.Text(), Architecture: "x86_64", TimeoutSeconds: 3, MemoryMiB: 128, ScratchMiB: 512}, nil
	})
}

// Update changes the code or the configuration of a function. If c.IfRevision does not match, the
// error has stream.CodeFenced.
func (m *Manager) Update(ctx context.Context, may Authorize, ref store.Ref, c Change) (*store.Function, error) {
	return m.save(ctx, may, ref, c, func(old *store.Function) (*store.Function, error) {
		if old == nil {
			return nil, ref.NotFound()
		}
		return old, CheckRevision(c.IfRevision, old.RevisionID)
	})
}

// save applies c to the function that base derives from the stored one.
func (m *Manager) save(ctx context.Context, may Authorize, ref store.Ref, c Change, base func(*store.Function) (*store.Function, error)) (*store.Function, error) {
	next := func(old *store.Function) (*store.Function, error) {
		f, err := base(old)
		if err != nil {
			return nil, err
		}
		if c.altersExecution(f) {
			if err := m.MayUpload(may, ref.Account, ref.ARN()); err != nil {
				return nil, err
			}
		}
		before := *f
		if err := c.apply(f); err != nil {
			return nil, err
		}
		if err := m.link(ctx, may, &c, &before, f); err != nil {
			return nil, err
		}
		f.RevisionID, f.ModifiedMs, f.Published = uuid.NewString(), m.now().UnixMilli(), ""
		if err := validate(f); err != nil || m.Enabled() != nil {
			return f, err
		}
		return f, m.invoker.Validate(f)
	}
	defer m.invoker.Refresh(ctx, ref)
	if c.Zip == nil {
		return m.store.Update(ctx, ref, next)
	}
	return m.saveWithCode(ctx, ref, c, next)
}

func (m *Manager) saveWithCode(ctx context.Context, ref store.Ref, c Change, next func(*store.Function) (*store.Function, error)) (*store.Function, error) {
	// A trial run rejects a bad request before its code is read.
	f, err := m.store.Get(ctx, ref)
	if err == nil || stream.CodeOf(err) == stream.CodeNotFound {
		f, err = next(f)
	}
	if err != nil {
		return nil, err
	}
	err = m.upload(ctx, c.Zip, c.DryRun, func(code store.Code, _ int64) (err error) {
		withCode := func(old *store.Function) (*store.Function, error) {
			f, err := next(old)
			if err == nil {
				f.Code = code
			}
			return f, err
		}
		switch {
		case c.DryRun:
			f.Code = code
		case c.Publish:
			f, err = m.store.Publish(ctx, ref, nil, withCode)
		default:
			f, err = m.store.Update(ctx, ref, withCode)
		}
		return err
	})
	return f, err
}

// Delete deletes a version, or a function with its versions and aliases. Running invocations finish, and
// event source mappings remain.
func (m *Manager) Delete(ctx context.Context, ref store.Ref) error {
	if ref.Qualifier != "" {
		defer m.invoker.Refresh(ctx, ref)
		return m.deleted(ctx, ref, m.store.DeleteVersion(ctx, ref))
	}
	return m.deleted(ctx, ref, m.modify(ctx, ref, func(*store.Function) (*store.Function, error) { return nil, nil }))
}

// deleted calls OnDelete if a deletion has succeeded, and returns its error.
func (m *Manager) deleted(ctx context.Context, ref store.Ref, err error) error {
	if err == nil && m.OnDelete != nil {
		m.OnDelete(ctx, ref)
	}
	return err
}

// SetConcurrency limits a function's concurrent invocations on each node. nil removes the limit.
func (m *Manager) SetConcurrency(ctx context.Context, ref store.Ref, limit *int) error {
	return m.modify(ctx, ref, func(f *store.Function) (*store.Function, error) {
		f.Concurrency, f.RevisionID = limit, uuid.NewString()
		return f, nil
	})
}

// modify is store.Store.Update for a function that must exist.
func (m *Manager) modify(ctx context.Context, ref store.Ref, change func(*store.Function) (*store.Function, error)) error {
	defer m.invoker.Refresh(ctx, ref)
	_, err := m.store.Update(ctx, ref, func(f *store.Function) (*store.Function, error) {
		if f == nil {
			return nil, ref.NotFound()
		}
		return change(f)
	})
	return err
}
