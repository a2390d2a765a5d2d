package resourcetypes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/service/internal/awscall"
	"github.com/runnel-io/runnel/service/stacksvc/internal/provider"
	"github.com/runnel-io/runnel/service/stacksvc/internal/resourcetypes/internal/props"
)

const (
	// maxWait limits one wait for a resource.
	maxWait = time.Hour
	// permissionWait is the time for a destination's policy to appear. Templates often omit that dependency.
	permissionWait = 5 * time.Second
)

// step is one attempt to create, update or delete a resource. It keeps its first error, as a bufio.Writer
// does. After that, calls do nothing and return nil, and notes no longer change.
type step struct {
	ctx      context.Context
	kind     *boundKind
	call     *provider.Call
	resource *provider.Resource
	part     string // precedes the keys of notes

	name   string
	p, old object // the converted properties, with the name; old is nil except in an update
	found  object // the latest description
	err    error
}

func (k *boundKind) newStep(ctx context.Context, c *provider.Call, r *provider.Resource, p, old object) *step {
	s := &step{ctx: ctx, kind: k, call: c, resource: r, name: p.Text(k.name.path), p: p, old: old}
	if s.name == "" && k.name.maxLength > 0 {
		s.name = k.name.generate(c.StackName, r)
		if p.Bool(k.name.fifo) {
			s.name += ".fifo"
		}
		setPath(p, k.name.path, s.name)
		setPath(old, k.name.path, s.name)
	}
	return s
}

func setPath(o object, path, value string) {
	if outer, inner, nested := strings.Cut(path, "."); nested {
		setPath(o.Object(outer), inner, value)
	} else if o != nil && path != "" {
		o[path] = value
	}
}

func (s *step) arn() string {
	service, prefix, _ := strings.Cut(s.kind.arn, ":")
	return awsarn.New(service, s.call.Caller.Realm, prefix+s.name)
}

// label names the resource in messages.
func (s *step) label() string {
	return strings.TrimSpace("The resource " + cmp.Or(s.part, s.name, s.resource.Ref))
}

func (s *step) fail(format string, args ...any) {
	if s.err == nil {
		s.err = fmt.Errorf(format, args...)
	}
}

func (s *step) note(key string) string { return s.resource.State[s.part+key] }

func (s *step) setNote(key, value string) {
	switch {
	case s.err != nil:
	case value == "":
		delete(s.resource.State, s.part+key)
	default:
		s.resource.State[s.part+key] = value
	}
}

func (s *step) save() {
	if s.err == nil {
		s.err = s.call.Save(s.ctx)
	}
}

// changed reports whether the value at one of the paths differs from before. At creation, all that is given does.
func (s *step) changed(paths string) bool {
	return slices.ContainsFunc(strings.Fields(paths), func(path string) bool {
		return props.JSON(s.p.Get(path)) != props.JSON(s.old.Get(path))
	})
}

// changes returns the top-level properties that have changed, with defaults for those that were removed.
func (s *step) changes(defaults object) object {
	out := defaults.With(s.p)
	for name := range out {
		if !s.changed(name) {
			delete(out, name)
		}
	}
	return out
}

// putOrDelete applies a property that has its own pair of operations, if it has changed.
func (s *step) putOrDelete(property, put, remove string, target, value object) {
	switch {
	case !s.changed(property):
	case s.p.Has(property):
		s.do(put, target.With(value))
	default:
		s.find(remove, target)
	}
}

// do calls an operation of the kind's API, and waits while it is throttled or a permission may be on its way.
func (s *step) do(operation string, input object) (output object) {
	deadline := time.Now().Add(permissionWait)
	passes := func(e *awsapi.Error) bool {
		return strings.HasPrefix(e.Message, "Rate exceeded") || time.Now().Before(deadline) &&
			containsAny(e.Message, "role does not have permissions", "Could not deliver test message", "Could not execute the lambda")
	}
	s.poll(func() bool {
		body, err := s.send(operation, input)
		if hook := s.kind.cfg.afterCall; hook != nil {
			err = cmp.Or(hook(), err)
		}
		if err == nil {
			output, err = decodeOutput(operation, body)
		}
		if err != nil {
			s.fail("%s: %w", operation, err)
		}
		return !s.ignore(passes)
	})
	return output
}

func (s *step) send(operation string, input object) (body []byte, err error) {
	if s.kind.support == provider.External {
		return s.sendExternal(operation, input)
	}
	call := awscall.Call{API: s.kind.api, Operation: operation}
	description, _ := s.kind.cfg.aws.Describe(call.API, operation) // Do reports an operation that is not served
	if err = encodeInput(&call, description, input); err == nil {
		err = s.call.AWS.Do(s.ctx, call, &body)
	}
	return body, err
}

// try is like do, but returns nil for an expected error.
func (s *step) try(operation string, input object, expected func(*awsapi.Error) bool) object {
	if s.err != nil {
		return nil
	}
	defer s.ignore(expected)
	return s.do(operation, input)
}

// find is like do, but returns nil if the operation's resource does not exist.
func (s *step) find(operation string, input object) object {
	return s.try(operation, input, isNotFound)
}

// list returns the items at path on all pages of an operation.
func (s *step) list(operation string, input object, path string) (items []object) {
	for {
		page := s.find(operation, input)
		if items = append(items, page.Objects(path)...); page.Text("NextMarker")+page.Text("NextToken") == "" {
			return items
		}
		input = input.With(object{"Marker": page["NextMarker"], "NextToken": page["NextToken"]})
	}
}

// ignore clears the step's error if it is expected, and reports whether it did.
func (s *step) ignore(expected func(*awsapi.Error) bool) bool {
	e, ok := errors.AsType[*awsapi.Error](s.err)
	if ok = ok && expected(e); ok {
		s.err = nil
	}
	return ok
}

func containsAny(text string, parts ...string) bool {
	return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(text, part) })
}

func isNotFound(e *awsapi.Error) bool {
	if e.Code == "InvalidRequestException" { // Athena has one code for all errors
		return containsAny(e.Message, "not found", "does not exist")
	}
	return e.Code != awsapi.CodeKMSNotFound && containsAny(e.Code, "NotFound", "NoSuch", "NonExistent", "DoesNotExist", "InvalidResourceId")
}

func isInvalid(e *awsapi.Error) bool { return containsAny(e.Code, "Validation", "InvalidInput") }

func hasCode(part string) func(*awsapi.Error) bool {
	return func(e *awsapi.Error) bool { return strings.Contains(e.Code, part) }
}

// poll repeats done until it returns true or the step fails.
func (s *step) poll(done func() bool) {
	deadline := time.Now().Add(maxWait)
	for pause := time.Millisecond; s.err == nil && !done() && s.err == nil; pause = min(pause*3/2, time.Second) {
		if s.err = retry.Wait(s.ctx, pause); time.Now().After(deadline) {
			s.fail("%s is still busy after %v", s.label(), maxWait)
		}
	}
}

// await reads the description until the resource is gone or in a stable state.
func (s *step) await() {
	s.poll(func() bool {
		s.found = s.kind.read(s)
		return !slices.ContainsFunc(strings.Fields(s.kind.status), func(path string) bool {
			return containsAny(strings.ToUpper(s.found.Text(path)), "CREATING", "UPDATING", "DELETING", "ENABLING", "DISABLING", "STARTING", "STOPPING") &&
				!strings.HasSuffix(s.found.Text(path), "FAILED")
		})
	})
}

func (s *step) awaitUsable() {
	if s.await(); s.found == nil {
		s.fail("%s was deleted during the operation", s.label())
	}
}

// change calls an operation and waits until the resource accepts the next one.
func (s *step) change(operation string, input object) {
	s.do(operation, input)
	s.awaitUsable()
}

// reads returns a kind.read that calls an operation with some of the properties and returns the object at path.
func reads(operation, properties, path string) func(*step) object {
	return func(s *step) object { return s.find(operation, s.p.Pick(properties)).Object(path) }
}

// calls returns a function that calls an operation with some of the properties.
func calls(operation, properties string) func(*step) {
	return func(s *step) { s.do(operation, s.p.Pick(properties)) }
}

// putAgain is the kind.update of a resource whose create operation overwrites it.
func putAgain(s *step) { s.do(s.kind.createdBy, s.p.Omit("Tags")) }

// policy returns the description of a policy, in a form that does not depend on its layout. An empty policy has none.
func policy(document object) object {
	if len(document) == 0 {
		return nil
	}
	return object{"Policy": props.JSON(document)}
}

// policyIn returns the kind.content of a policy.
func policyIn(property string) func(*step) object {
	return func(s *step) object { return policy(props.Decode(s.p.Text(property))) }
}

// lostID reports whether an earlier attempt may have created the resource without noting its ID.
func (s *step) lostID() bool {
	return s.err == nil && s.note(noteClaimed) != "" && s.note(noteID) == ""
}

// findByID is like find, with the noted ID as a further member of input. It returns nil if there is no ID.
func (s *step) findByID(operation, member string, input object) object {
	if s.note(noteID) == "" {
		return nil
	}
	return s.find(operation, input.With(object{member: s.note(noteID)}))
}
