package store

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/google/uuid"

	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
	"github.com/runnel-io/runnel/service/internal/resource"
	"github.com/runnel-io/runnel/stream"
)

// maxVersions keeps the deletion of a function within one transaction.
const maxVersions = 1000

// Releases are the versions and aliases of a function. They are stored with $LATEST, so every change of a
// version also writes that row.
type Releases struct {
	Versions    []string         `json:"Versions,omitempty"`    // oldest first
	LastVersion int              `json:"LastVersion,omitempty"` // may have been deleted
	Published   string           `json:"Published,omitempty"`   // the version that $LATEST still equals
	Aliases     map[string]Alias `json:"Aliases,omitempty"`

	// SameEnvironmentAfter is a version number. All later versions have the variables and the Role of $LATEST.
	SameEnvironmentAfter int `json:"SameEnvironmentAfter,omitempty"`
}

// Alias is a name for a version.
type Alias struct {
	Version     string `json:"Version"` // may be Latest
	Description string `json:"Description,omitempty"`
	RevisionID  string `json:"RevisionID"`
	// Canary, if set, is a second version that gets the fraction Weight of the invocations.
	Canary string  `json:"Canary,omitempty"`
	Weight float64 `json:"Weight,omitempty"`
}

// Has reports whether a qualifier is empty or names a version or an alias.
func (r *Releases) Has(qualifier string) bool {
	_, isAlias := r.Aliases[qualifier]
	return qualifier == "" || isAlias || slices.Contains(r.Versions, qualifier)
}

var versions = resource.Definition[Function]{
	Partition: functions.Partition, Kind: "version", Noun: "Version",
	Layout: resource.Layout[Function]{Parts: []string{kv.SecretPrefix + "version-environment"}, Encode: encode, Decode: decode},
}

// padded makes the keys of versions sort by number.
func padded(version string) string { return fmt.Sprintf("%010s", version) }

// resolve returns the version that ref names, with the settings that all versions share.
func (s *Store) resolve(ctx context.Context, latest *Function, ref Ref) (f *Function, err error) {
	if !latest.Has(ref.Qualifier) {
		return nil, ref.NotFound()
	}
	version := cmp.Or(latest.Aliases[ref.Qualifier].Version, ref.Qualifier)
	if version == Latest {
		latest.Ref = ref
		return latest, nil
	}
	if f, err = s.version(ctx, latest, version); err != nil {
		return nil, err
	}
	f.Ref, f.Tags, f.Concurrency, f.Releases, f.Permissions = ref, latest.Tags, latest.Concurrency, latest.Releases, latest.Permissions
	return f, nil
}

// version reads a version that latest lists. If it is gone, the error is not "not found", because an
// alias may have moved on and callers drop the events of a function that does not exist.
func (s *Store) version(ctx context.Context, latest *Function, version string) (*Function, error) {
	f, err := s.versions.Get(ctx, latest.Realm, latest.Name+"/"+padded(version))
	if err == nil && f.ID != latest.ID || err != nil && stream.CodeOf(err) == stream.CodeNotFound {
		return nil, stream.Errorf(stream.CodeUnavailable, "%w; try again", ErrCodeReplaced)
	}
	return f, err
}

// Versions returns up to limit published versions that follow the version after, which may be "".
func (s *Store) Versions(ctx context.Context, ref Ref, after string, limit int) ([]*Function, error) {
	page, _, err := s.versions.List(ctx, ref.Realm, resource.Page{After: padded(after), Limit: limit}, ref.Name)
	return page, err
}

// Publish is Update that also stores the result as a version, unless the last version equals it.
// It returns that version. description may be nil.
func (s *Store) Publish(ctx context.Context, ref Ref, description *string, change func(*Function) (*Function, error)) (version *Function, err error) {
	_, err = s.change(ctx, ref, func(old *Function, txn *kv.Txn, l *ledger) (*Function, error) {
		f, err := change(old)
		switch {
		case err != nil:
			return nil, err
		case f.EnvironmentLost():
			return nil, stream.Errorf(stream.CodeInUse, "%s", f.LostReason())
		case slices.Contains(f.Versions, f.Published):
			version, err = s.version(ctx, f, f.Published)
			return f, err
		case len(f.Versions) >= maxVersions:
			return nil, stream.Errorf(stream.CodeLimitExceeded, "A function can have %d versions. Delete one first.", maxVersions)
		}
		f.LastVersion++
		f.Published = strconv.Itoa(f.LastVersion)
		f.Versions = append(f.Versions, f.Published)

		v := *f
		v.Qualifier, v.Version, v.RevisionID, v.Description = f.Published, f.Published, uuid.NewString(), *cmp.Or(description, &f.Description)
		v.Tags, v.Concurrency, v.Releases, v.Permissions = nil, nil, Releases{}, nil
		l.use(1, v.codes()...)
		// If a concurrent call has taken the number, txn fails on the function's row and is repeated.
		version, err = s.versions.In(txn).Change(ctx, f.Realm, f.Name+"/"+padded(v.Version), func(*Function, *kv.Txn) (*Function, error) { return &v, nil })
		return f, err
	})
	return version, err
}

// trackEnvironment maintains SameEnvironmentAfter. When a restored function gets its variables again, so do
// the versions that had the same ones, which no call could otherwise repair. Versions with another Role are
// excluded, because variables can load code.
func trackEnvironment(txn *kv.Txn, before, f *Function) {
	switch sameRole := f.Role == before.Role; {
	case sameRole && before.EnvironmentLost() && slices.Equal(slices.Sorted(maps.Keys(f.Environment)), before.Variables):
		for _, version := range before.Versions {
			if number, _ := strconv.Atoi(version); number > f.SameEnvironmentAfter {
				kvdoc.Put(txn, kvdoc.Key(versions.Layout.Parts[0], f.Realm, f.Name, padded(version)), f.Environment)
			}
		}
	case !sameRole || before.EnvironmentLost() != f.EnvironmentLost() || !maps.Equal(before.Environment, f.Environment):
		f.SameEnvironmentAfter = before.LastVersion
	}
}

// DeleteVersion deletes the version that ref names, with its permissions.
func (s *Store) DeleteVersion(ctx context.Context, ref Ref) error {
	_, err := s.change(ctx, ref.Unqualified(), func(f *Function, txn *kv.Txn, l *ledger) (*Function, error) {
		if f == nil || !f.Has(ref.Qualifier) {
			return nil, ref.NotFound()
		}
		for _, name := range slices.Sorted(maps.Keys(f.Aliases)) {
			switch a := f.Aliases[name]; ref.Qualifier {
			case name:
				return nil, stream.Errorf(stream.CodeInvalidArgument, "%s is an alias. Delete it with DeleteAlias.", name)
			case a.Version, a.Canary:
				return nil, stream.Errorf(stream.CodeInUse, "Version %s cannot be deleted, because the alias %s refers to it.", ref.Qualifier, name)
			}
		}
		f.Versions = slices.DeleteFunc(f.Versions, func(v string) bool { return v == ref.Qualifier })
		delete(f.Permissions, ref.Qualifier)
		_, err := s.versions.In(txn).Change(ctx, f.Realm, f.Name+"/"+padded(ref.Qualifier), func(v *Function, _ *kv.Txn) (*Function, error) {
			l.use(-1, v.codes()...)
			return nil, nil
		})
		return f, err
	})
	return err
}

// deleteVersions adds the deletion of all versions of a function to txn.
func (s *Store) deleteVersions(ctx context.Context, txn *kv.Txn, l *ledger, ref Ref) error {
	for _, kind := range []string{versions.Kind, versions.Layout.Parts[0]} {
		txn.DeleteRanges = append(txn.DeleteRanges, kv.Prefix(kvdoc.Key(kind, ref.Realm, ref.Name, "")))
	}
	for page := (resource.Page{}); ; {
		found, next, err := s.versions.Main().List(ctx, ref.Realm, page, ref.Name)
		for _, v := range found {
			l.use(-1, v.codes()...)
		}
		if page.After = next; next == "" || err != nil {
			return err
		}
	}
}
