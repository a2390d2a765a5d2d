package engine

import (
	"context"
	"fmt"
	"strings"

	"github.com/runnel-io/runnel/internal/aws/unkept"
	"github.com/runnel-io/runnel/service/stacksvc/internal/plan"
	"github.com/runnel-io/runnel/service/stacksvc/internal/provider"
	"github.com/runnel-io/runnel/service/stacksvc/internal/state"
)

// checkSecrets needs the operator's consent for a secret in a property that backups would hold in clear text.
func (w *worker) checkSecrets(ctx context.Context, i *state.Instance) error {
	if len(i.Secrets) == 0 {
		return nil
	}
	if err := w.Store.CanSeal(ctx); err != nil {
		return err
	}
	path := plan.ExposedSecret(i.Step.Type, i.Properties, i.Secrets)
	if path == nil || i.Step.Support == provider.Recorded {
		return nil
	}
	property := "the property " + strings.Join(path, ".") + " holds a secret. "
	notify := unkept.Notify(ctx, func(warning string) { w.warn(ctx, i, property+warning) })
	if err := w.env.Unkept.Accept(notify, unkept.SecretProperties, w.base.ARN()); err != nil {
		return fmt.Errorf("%s%w", property, err)
	}
	return w.commit(ctx, func(t *state.Txn) error {
		t.Current.ExposesSecrets = true
		return nil
	})
}

// ExposedSecrets is an unkept.Lister.
func (e *Engine) ExposedSecrets(ctx context.Context) (cases []unkept.Case, err error) {
	err = e.Store.EachStack(ctx, func(s *state.Stack) {
		if s.Current.ExposesSecrets {
			cases = append(cases, unkept.Case{Kind: unkept.SecretProperties, ARN: s.ARN()})
		}
	})
	return cases, err
}
