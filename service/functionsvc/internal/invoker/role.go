package invoker

import (
	"context"

	"github.com/runnel-io/runnel/service/functionsvc/internal/store"
)

// RunnableAs is Runnable that also returns the function's Role, or "" if it has none.
func (v *Invoker) RunnableAs(ctx context.Context, ref store.Ref) (role string, err error) {
	if err := v.Runnable(ctx, ref); err != nil || v.invokesInstalled(ref) {
		return "", err
	}
	f, err := v.lookup(ctx, ref, true) // Runnable has just cached it
	if err != nil {
		return "", err
	}
	return f.Role, nil
}
