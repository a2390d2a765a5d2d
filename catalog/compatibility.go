package catalog

import (
	"context"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/catalog/schema"
	"github.com/runnel-io/runnel/stream"
)

// Compatibility says which versions may follow one another, in the words of Glue.
type Compatibility string

// The modes: who reads by the new version understands older records (BACKWARD), who reads by an
// older one new records (FORWARD), or both (FULL). With _ALL every version from the checkpoint on counts, else the last.
const (
	AnyVersion Compatibility = "NONE"
	OneVersion Compatibility = "DISABLED"
	Backward   Compatibility = "BACKWARD"
)

func (m Compatibility) known() bool {
	return slices.Contains([]Compatibility{AnyVersion, OneVersion, Backward, "BACKWARD_ALL", "FORWARD", "FORWARD_ALL", "FULL", "FULL_ALL"}, m)
}

// follows tells whether a schema may get a version with a definition.
func (c *Catalog) follows(ctx context.Context, of stream.Realm, s *Schema, definition string) error {
	next, err := parse(s.Format, definition)
	if err != nil {
		return err
	}
	switch {
	case len(s.Versions) == 0:
		return nil
	case len(s.Versions) >= maxSchemaVersions:
		return stream.Errorf(stream.CodeLimitExceeded, "Schema %s has %d versions, which is the limit.", s.Name, maxSchemaVersions)
	case s.Compatibility == OneVersion:
		return stream.Errorf(stream.CodeInvalidArgument, "Schema %s has compatibility DISABLED, so no version can be added.", s.Name)
	case s.Compatibility == AnyVersion:
		return nil
	}
	mode, all := strings.CutSuffix(string(s.Compatibility), "_ALL")
	for i := len(s.Versions) - 1; i >= 0; i-- {
		d, err := c.read(ctx, exactly(definitions, of, s.Versions[i].ID))
		if err != nil {
			return err
		}
		if d.Definition == nil {
			continue // its registration broke off: nobody has used it
		}
		before, err := parse(s.Format, d.Definition.Text)
		if err != nil {
			return err
		}
		if err := compatible(mode, before, next); err != nil {
			return stream.Errorf(stream.CodeInvalidArgument, "The definition is not compatible (%s) with version %d: %.2000v", s.Compatibility, i+1, err)
		}
		if !all || i < s.Checkpoint {
			break
		}
	}
	return nil
}

func compatible(mode string, before, next schema.Schema) error {
	if mode != "FORWARD" {
		if err := next.Reads(before); err != nil {
			return err
		}
	}
	if mode != "BACKWARD" {
		return before.Reads(next)
	}
	return nil
}
