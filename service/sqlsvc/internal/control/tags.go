package control

import (
	"context"
	"maps"
	"strings"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
)

const maxTags = 50

// TooManyTagsError reports that an application would have more tags than it may.
type TooManyTagsError struct{ error }

func (e *TooManyTagsError) Unwrap() error { return e.error }

// Tag sets and removes tags. It does not create a version.
func (m *Manager) Tag(ctx context.Context, k app.Key, set map[string]string, remove []string) error {
	_, err := m.Apps.Update(ctx, k, func(a *app.Application) error {
		if a.Status == app.Deleting {
			return wrongState(a, "tagged")
		}
		if a.Tags == nil {
			a.Tags = map[string]string{}
		}
		maps.Copy(a.Tags, set)
		for _, key := range remove {
			delete(a.Tags, key)
		}
		return checkTags(a.Tags)
	})
	return err
}

func checkTags(tags map[string]string) error {
	if len(tags) > maxTags {
		return &TooManyTagsError{invalid("The application would have %d tags; the limit is %d.", len(tags), maxTags)}
	}
	for key, value := range tags {
		switch {
		case key == app.RowtimeTag && value != app.RowtimeArrival && value != app.RowtimeProcessing:
			return invalid("The tag %s must be %q or %q, not %q.", key, app.RowtimeArrival, app.RowtimeProcessing, value)
		case key != app.RowtimeTag && strings.HasPrefix(strings.ToLower(key), "runnel:"):
			return invalid("The tag %q is not a known setting. The only tag with that prefix is %s.", key, app.RowtimeTag)
		}
	}
	return nil
}
