package resourcetypes

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/service/stacksvc/internal/resourcetypes/internal/props"
)

const (
	// ownerTag marks a resource with its token. It is an ordinary tag, because the engine has only its caller's rights.
	ownerTag = "runnel-stack-resource"
	// unreadableMark stands for the mark of a resource whose tags the caller may not read.
	unreadableMark = "?"
	// tagList is the usual schema of tags.
	tagList = " Tags[{Key! Value}] "
)

// tagging describes the tag operations of an API. Empty fields have the most common names.
type tagging struct {
	list, add, remove      string // operations
	listed, added, removed string // the members that hold their tags or keys
	target                 string // the member that names the resource
	source                 string // its value, as in kind.ref; "arn" by default
	fixed                  object // further members of every input
	described              bool   // the description has the tags, and there is no list operation
	// replace, if set, is used instead of add and remove.
	replace func(*step, props.Tags)
}

func (s *step) tagTarget() string {
	return s.found.With(object{"name": s.name, "arn": s.arn()}).Text(cmp.Or(s.kind.tags.source, "arn"))
}

func (t *tagging) input(target string) object {
	return t.fixed.With(object{cmp.Or(t.target, "ResourceARN"): target})
}

func (s *step) listTags(t *tagging, target string) object {
	if t.described {
		return props.TagsAt(s.found, "Tags")
	}
	return props.TagsAt(s.find(cmp.Or(t.list, "ListTagsForResource"), t.input(target)), cmp.Or(t.listed, "Tags"))
}

// markOf returns the owner tag of another resource of the same API.
func (s *step) markOf(t *tagging, target string) string {
	if s.err != nil {
		return ""
	}
	tags := s.listTags(t, target)
	if s.ignore(hasCode("AccessDenied")) {
		return unreadableMark
	}
	return props.Text(tags[ownerTag])
}

// wantedTags returns the stack's tags, overridden by the resource's own and by the mark.
func (s *step) wantedTags(stack map[string]string, properties object) object {
	tags := object{}
	for key, value := range stack {
		tags[key] = value
	}
	return tags.With(props.TagsAt(properties, "Tags")).With(object{ownerTag: s.resource.Token})
}

func (s *step) tags() props.Tags { return props.Tags(s.wantedTags(s.call.Tags, s.p)) }

// tagged returns input with the resource's tags, if its kind has any.
func (s *step) tagged(input object) object {
	if s.kind.tags == nil {
		return input
	}
	return input.With(object{"Tags": s.tags()})
}

// updateTags leaves tags that were added outside the stack.
func (s *step) updateTags() {
	t, old, wanted := s.kind.tags, s.wantedTags(s.call.PreviousTags, s.old), s.tags()
	if t == nil || hash(old) == hash(wanted) {
		return
	}
	target := s.tagTarget()
	tags := s.listTags(t, target).With(object(wanted))
	removed := slices.DeleteFunc(old.Keys(), func(key string) bool { return wanted[key] != nil || tags[key] == nil })
	if t.replace != nil {
		for _, key := range removed {
			delete(tags, key)
		}
		t.replace(s, props.Tags(tags))
		return
	}
	if len(removed) > 0 {
		s.do(cmp.Or(t.remove, "UntagResource"), t.input(target).With(object{cmp.Or(t.removed, "TagKeys"): removed}))
	}
	s.do(cmp.Or(t.add, "TagResource"), t.input(target).With(object{cmp.Or(t.added, "Tags"): wanted}))
}

func (s *step) tagHint() string {
	if s.kind.tags == nil || s.found == nil {
		return ""
	}
	return fmt.Sprintf(", or has lost its tag %s=%s", ownerTag, s.resource.Token)
}
