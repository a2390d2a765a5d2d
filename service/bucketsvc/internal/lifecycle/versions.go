package lifecycle

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/service/bucketsvc/internal/backend"
	"github.com/runnel-io/runnel/service/bucketsvc/internal/s3store"
	"github.com/runnel-io/runnel/service/bucketsvc/store"
)

func (r *rule) expiresVersions() bool {
	return r.Noncurrent.NoncurrentDays > 0 || r.Expiration.ExpiredObjectDeleteMarker
}

// VersionPrefixes is Prefixes for noncurrent versions and delete markers.
func (rules Rules) VersionPrefixes() []string { return rules.prefixes((*rule).expiresVersions) }

// history follows the versions of one key after another, from the newest to the oldest.
type history struct {
	previous s3store.Version
	newer    int // noncurrent versions of the key so far, without delete markers
}

// dueRules returns the rules by which v has expired, unless they test its tags. A version's age counts from
// when its successor was written.
func (h *history) dueRules(rules Rules, v *s3store.Version, now time.Time) (due Rules) {
	if v.Key != h.previous.Key {
		h.newer = 0
	} else if !v.Latest && !h.previous.Modified.Before(v.Modified) {
		for _, r := range rules {
			if r.scope.selects(&v.Info) && h.newer >= r.Noncurrent.NewerNoncurrentVersions && elapsed(h.previous.Modified, r.Noncurrent.NoncurrentDays, now) {
				due = append(due, r)
			}
		}
	}
	if h.previous = *v; !v.Latest && !v.Marker {
		h.newer++
	}
	return due
}

// loneMarker returns v if it is a delete marker that hides nothing and a rule removes it.
// next is the key that follows it, or "".
func (s *sweep) loneMarker(ctx context.Context, v *s3store.Version, next string) []backend.Deletion {
	if !v.Marker || !v.Latest || v.Key == next || !slices.ContainsFunc(s.rules, func(r rule) bool {
		return r.Expiration.ExpiredObjectDeleteMarker && strings.HasPrefix(v.Key, r.scope.Prefix)
	}) {
		return nil
	}
	// Some stores skip versions between pages, and removing a marker that hides one would bring the object back.
	page, err := s.versions.Versions(ctx, store.Query{Prefix: v.Key, Limit: pageSize}, "")
	hides := slices.ContainsFunc(page.Versions, func(other s3store.Version) bool { return other.Key == v.Key && other.ID != v.ID })
	if s.failure = cmp.Or(s.failure, err); err != nil || hides || page.Next.Key != "" {
		return nil
	}
	return []backend.Deletion{{Ref: backend.Ref{Key: v.Key, Version: v.ID}}}
}

// expireVersions deletes a page's versions only after it has read the next page, which begins at one of them.
func (s *sweep) expireVersions(ctx context.Context, prefix string) error {
	var h history
	var due []backend.Deletion
	for after := (backend.Ref{}); ; {
		page, err := s.versions.Versions(ctx, store.Query{Prefix: prefix, After: after.Key, Limit: pageSize}, after.Version)
		if errors.Is(err, backend.ErrUnsupported) {
			return nil
		}
		if err = cmp.Or(err, s.deleteVersions(ctx, due)); err != nil {
			return err
		}
		due = nil
		for _, v := range page.Versions {
			due = append(due, s.loneMarker(ctx, &h.previous, v.Key)...)
			if s.hasTags(ctx, &v, h.dueRules(s.rules, &v, s.now)) {
				due = append(due, backend.Deletion{Ref: backend.Ref{Key: v.Key, Version: v.ID}})
			}
		}
		if after = page.Next; after.Key == "" {
			return s.deleteVersions(ctx, append(due, s.loneMarker(ctx, &h.previous, "")...))
		}
	}
}

// hasTags reports whether v has the tags of any of the rules.
func (s *sweep) hasTags(ctx context.Context, v *s3store.Version, rules Rules) bool {
	for _, r := range rules {
		var tags map[string]string
		var err error
		if len(r.scope.Tags) > 0 && !v.Marker {
			tags, err = s.versions.ObjectTags(ctx, backend.Ref{Key: v.Key, Version: v.ID})
		}
		if s.failure = cmp.Or(s.failure, err); r.scope.matchesTags(tags) {
			return v.ID != "" // without an ID, the deletion would hit the current version
		}
	}
	return false
}

func (s *sweep) deleteVersions(ctx context.Context, due []backend.Deletion) error {
	if len(due) == 0 {
		return nil
	}
	if err := s.confirm(); err != nil {
		return err
	}
	for _, d := range s.versions.Delete(ctx, due...) {
		if s.failure = cmp.Or(s.failure, d.Err); d.Err == nil {
			s.deleted++
		}
	}
	return nil
}
