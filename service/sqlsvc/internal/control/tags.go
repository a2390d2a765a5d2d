package control

import (
	"context"
	"strings"

	"github.com/runnel-io/runnel/internal/aws/tags"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
)

// TooManyTagsError reports that an application would have more tags than it may.
type TooManyTagsError struct{ error }

func (e *TooManyTagsError) Unwrap() error { return e.error }

// Tag sets and removes tags. It does not create a version.
func (m *Manager) Tag(ctx context.Context, k app.Key, set map[string]string, remove []string) error {
	_, err := m.Apps.Update(ctx, k, func(a *app.Application) (err error) {
		if a.Status == app.Deleting {
			return wrongState(a, "tagged")
		}
		a.Tags, err = tagRules.Apply(a.Tags, set, remove)
		return err
	})
	return err
}

var tagRules = tags.Rules{
	Check: func(key, value string) error {
		switch {
		case key == app.RowtimeTag && value != app.RowtimeArrival && value != app.RowtimeProcessing:
			return invalid("The tag %s must be %q or %q, not %q.", key, app.RowtimeArrival, app.RowtimeProcessing, value)
		case key != app.RowtimeTag && strings.HasPrefix(strings.ToLower(key), "runnel:"):
			return invalid("The tag %q is not a known setting. The only tag with that prefix is %s.", key, app.RowtimeTag)
		}
		return nil
	},
	TooMany: func(n int) error {
		return &TooManyTagsError{invalid("The application would have %d tags; the limit is %d.", n, tags.MaxCount)}
	},
}
