package async

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/auth/deny"
	"github.com/runnel-io/runnel/internal/aws/principal"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/functionsvc/internal/store"
	"github.com/runnel-io/runnel/service/internal/formatgate"
	"github.com/runnel-io/runnel/service/internal/resource"
	"github.com/runnel-io/runnel/stream"
)

// Lambda's defaults, which are also its limits.
const (
	mostRetries    = 2
	mostAgeSeconds = 6 * 60 * 60
)

// config is the EventInvokeConfig of a function, version or alias. The zero value has the defaults.
type config struct {
	Function      store.Ref           `json:"function"`
	FunctionID    string              `json:"functionId"` // a later function with the same name has another
	MaxRetries    *int                `json:"maxRetries,omitempty"`
	MaxAgeSeconds int64               `json:"maxAgeSeconds,omitempty"`
	OnSuccess     string              `json:"onSuccess,omitempty"`
	OnFailure     string              `json:"onFailure,omitempty"`
	Owner         principal.Principal `json:"owner"`
	ModifiedMs    int64               `json:"modifiedMs"`
}

func (c *config) maxRetries() int { return *cmp.Or(c.MaxRetries, new(mostRetries)) }

func (c *config) maxAge() time.Duration {
	return time.Duration(cmp.Or(c.MaxAgeSeconds, mostAgeSeconds)) * time.Second
}

func configName(ref store.Ref) string { return ref.Name + "/" + cmp.Or(ref.Qualifier, store.Latest) }

func qualifiedARN(ref store.Ref) string {
	return ref.Unqualified().ARN() + ":" + cmp.Or(ref.Qualifier, store.Latest)
}

func noConfig(ref store.Ref) error {
	return stream.Errorf(stream.CodeNotFound, "The function %s has no EventInvokeConfig.", qualifiedARN(ref))
}

func (s *Events) configOf(ctx context.Context, ref store.Ref, f *store.Function) (*config, error) {
	c, err := s.configs.Get(ctx, ref.Realm, configName(ref))
	if notFound(err) || err == nil && c.FunctionID != f.ID {
		return nil, noConfig(ref)
	}
	return c, err
}

// configure lets edit change the stored settings or, with replace, the defaults. The caller becomes their owner.
func (s *Events) configure(ctx context.Context, caller *auth.Caller, ref store.Ref, f *store.Function, replace bool, edit func(*config)) (*config, error) {
	return s.configs.Change(ctx, ref.Realm, configName(ref), func(c *config, _ *kv.Txn) (*config, error) {
		if replace {
			c = &config{Function: ref, FunctionID: f.ID}
		} else if c == nil || c.FunctionID != f.ID {
			return nil, noConfig(ref)
		}
		edit(c)
		c.Owner, c.ModifiedMs = principal.Of(caller), s.env.Now().UnixMilli()
		if err := s.checkConfig(ctx, c, f); err != nil {
			return nil, err
		}
		return c, formatgate.Require(ctx, s.env.Broker.Cluster(), "an EventInvokeConfig")
	})
}

func (s *Events) checkConfig(ctx context.Context, c *config, f *store.Function) error {
	if strings.HasPrefix(c.OnSuccess, awsarn.S3) {
		return invalid("A bucket can only be the OnFailure destination.")
	}
	for _, arn := range []string{c.OnSuccess, c.OnFailure} {
		if arn == "" {
			continue
		}
		switch err := s.checkDestination(ctx, actor(c.Function, f, &c.Owner), c.Function, arn); {
		case notFound(err): // Lambda reserves "not found" for the function itself
			return invalid("%s", awsapi.ErrorOf(err).Message)
		case f.Bound != nil && (stream.CodeOf(err) == stream.CodeAccessDenied || principal.IsKeyError(err)):
			// Terraform recognizes the words and retries, because it may attach the role's policy at the same time.
			return invalid("The function's execution role does not have permissions for the destination. %s", awsapi.ErrorOf(err).Message)
		case err != nil:
			return err
		case f.Bound != nil: // the caller has not passed the role, so it must not get around a Deny
			if err := deny.Explicit(s.checkDestination(ctx, c.Owner.Caller(c.Function.Realm), c.Function, arn)); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *Events) forgetConfigs(ctx context.Context, ref store.Ref) error {
	for page := (resource.Page{}); ; {
		found, next, err := s.configs.List(ctx, ref.Realm, page, ref.Name)
		for _, c := range found {
			if ref.Qualifier == "" || c.Function == ref {
				err = cmp.Or(err, s.configs.Delete(ctx, ref.Realm, configName(c.Function)))
			}
		}
		if page.After = next; next == "" || err != nil {
			return err
		}
	}
}
