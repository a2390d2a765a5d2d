package state

import (
	"context"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/service/internal/kvdoc"
	"github.com/runnel-io/runnel/service/stacksvc/internal/template"
	"github.com/runnel-io/runnel/stream"
)

// Export is an output that other stacks of the realm can import.
type Export struct {
	Name      string   `json:"name"`
	Value     string   `json:"value"`
	StackARN  string   `json:"stack"`
	Importers []string `json:"importers,omitempty"` // names of stacks
}

const maxExportName = 255

func exportKey(of stream.Realm, name string) []byte { return kvdoc.Key("export", of, name) }

// Exports returns a page of a realm's exports.
func (s *Store) Exports(ctx context.Context, of stream.Realm, after string) ([]*Export, string, error) {
	return list[Export](ctx, s, exportKey(of, ""), kvdoc.Page{After: after, Limit: 100})
}

// Export returns an export, or nil.
func (s *Store) Export(ctx context.Context, of stream.Realm, name string) (*Export, error) {
	return kvdoc.Get[Export](ctx, s.docs, exportKey(of, name), nil)
}

func (t *Txn) export(name string) (*Export, error) {
	if len(name) > maxExportName {
		return nil, Invalid("The name of an export has at most %d characters.", maxExportName)
	}
	return kvdoc.Get[Export](t.ctx, t.store.docs, exportKey(t.Realm, name), t.rows)
}

func including(names []string, name string) []string {
	if slices.Contains(names, name) {
		return names
	}
	return append(names, name)
}

// Import returns the value of an export, which then cannot change until the stack has released it.
func (t *Txn) Import(name string) (string, error) {
	e, err := t.export(name)
	switch {
	case err != nil:
		return "", err
	case e == nil:
		return "", Invalid("No export named %s found", name)
	case e.StackARN == t.ARN():
		return "", Invalid("A stack cannot import its own export %s", name)
	}
	e.Importers, t.Imports, t.Current.Imports = including(e.Importers, t.Name), including(t.Imports, name), including(t.Current.Imports, name)
	kvdoc.Put(t.rows, exportKey(t.Realm, name), e)
	return e.Value, t.Current.CheckSize()
}

// ReleaseImports releases the exports that the current version does not import.
func (t *Txn) ReleaseImports() error {
	for _, name := range t.Imports {
		if slices.Contains(t.Current.Imports, name) {
			continue
		}
		e, err := t.export(name)
		if err != nil {
			return err
		}
		if e != nil {
			e.Importers = slices.DeleteFunc(e.Importers, func(importer string) bool { return importer == t.Name })
			kvdoc.Put(t.rows, exportKey(t.Realm, name), e)
		}
	}
	t.Imports = t.Current.Imports
	return nil
}

// Publish replaces the stack's exports by the exported ones among outputs.
func (t *Txn) Publish(outputs []Output) error {
	wanted, names := map[string]string{}, slices.Clone(t.Exports)
	for _, o := range outputs {
		if _, repeated := wanted[o.Export]; repeated {
			return Invalid("Two outputs are exported as %s.", o.Export)
		}
		if o.Export != "" {
			wanted[o.Export], names = o.Value, including(names, o.Export)
		}
	}
	for _, name := range names {
		value, keep := wanted[name]
		switch e, err := t.export(name); {
		case err != nil:
			return err
		case e != nil && e.StackARN != t.ARN():
			return Invalid("Export with name %s is already exported by stack %s", name, e.StackARN)
		case e != nil && keep && e.Value == value:
		case e != nil && len(e.Importers) > 0:
			return Invalid("Export %s cannot be updated or deleted as it is in use by %.500s", name, strings.Join(e.Importers, ", "))
		case keep:
			kvdoc.Put(t.rows, exportKey(t.Realm, name), Export{Name: name, Value: value, StackARN: t.ARN()})
		default:
			t.rows.Delete = append(t.rows.Delete, exportKey(t.Realm, name))
		}
	}
	t.Exports = template.Keys(wanted)
	return nil
}
