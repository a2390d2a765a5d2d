// Package policy reads access policies in the language of IAM and decides with them.
//
// A policy is parsed once, into a value that never changes and decides without
// allocating. An explicit deny wins over everything, and what nothing allows is denied.
// Not understood are policy variables (${...}) and roles' trust: a document that holds
// something of which the meaning would be lost is refused, with the place.
package policy

import (
	"net/netip"
	"strings"
	"time"
)

// Request is what is asked for, by whom and from where.
type Request struct {
	Action   string // e.g. kinesis:PutRecord
	Resource string // an ARN; "*" for what concerns no resource

	Principal string // ARN of the caller
	Account   string // of the caller
	User      string // name of the caller
	Region    string // asked for

	Source netip.Addr
	Secure bool // came through TLS
	Now    time.Time

	// DefaultOwner is the account of a resource whose ARN names none, such as a bucket.
	DefaultOwner string
}

// owner is the account of the resource.
func (r *Request) owner() string {
	arn := r.Resource
	for range 4 { // arn:partition:service:region:account:...
		_, rest, ok := strings.Cut(arn, ":")
		if !ok {
			return r.Account
		}
		arn = rest
	}
	if account, _, _ := strings.Cut(arn, ":"); account != "" {
		return account
	}
	return r.DefaultOwner
}

// Policy is a parsed document. Any goroutine may use it.
type Policy struct{ statements []statement }

type statement struct {
	deny       bool
	principals *principals // nil: of an identity's policy
	actions    patterns
	resources  patterns
	conditions []condition
}

// patterns are names with wildcards. The zero value holds all names.
type patterns struct {
	list []string
	not  bool // holds all others
	fold bool // letters' case does not matter
}

func (p *patterns) hold(name string) bool {
	if p.list == nil {
		return true
	}
	for _, pattern := range p.list {
		if glob(pattern, name, p.fold) {
			return !p.not
		}
	}
	return p.not
}

// grant is how far a statement speaks of a caller.
type grant uint8

const (
	none   grant = iota
	shared       // to his account, which has to allow him too
	direct       // to himself
)

// principals are whom a statement of a resource's policy means.
type principals struct {
	all      bool
	arns     []string
	accounts []string
	not      bool
}

func (p *principals) mean(r *Request) grant {
	if p == nil {
		return direct
	}
	g := none
	for _, account := range p.accounts {
		if account == r.Account {
			g = shared
		}
	}
	for _, arn := range p.arns {
		if arn == r.Principal {
			g = direct
		}
	}
	if p.all {
		g = direct
	}
	if !p.not {
		return g
	}
	// Only who is named himself is excepted: of an account that is named, everybody
	// else stays denied.
	if g == direct {
		return none
	}
	return direct
}

// asks goes through the statements that fit r.
func (p *Policy) asks(r *Request) (allowed grant, denied bool) {
	if p == nil {
		return none, false
	}
	for i := range p.statements {
		s := &p.statements[i]
		if !s.deny && allowed == direct || !s.actions.hold(r.Action) || !s.resources.hold(r.Resource) {
			continue
		}
		g := s.principals.mean(r)
		if g == none || !met(s.conditions, r) {
			continue
		}
		if s.deny {
			return none, true
		}
		allowed = max(allowed, g)
	}
	return allowed, false
}

// Verdict is a decision and its reason.
type Verdict uint8

// Verdicts.
const (
	Allowed            Verdict = iota
	DeniedByIdentity           // a policy of the caller denies it
	DeniedByResource           // the policy of the resource denies it
	NotAllowed                 // no policy of the caller allows it
	NotAllowedByOthers         // the resource is another account's, and its policy does not allow it
)

// Decide decides over r with the policies of the caller and of the resource, which may
// be nil. Within an account one of them must allow it, across accounts both.
func Decide(identity []*Policy, resource *Policy, r *Request) Verdict {
	caller := none
	for _, p := range identity {
		allowed, denied := p.asks(r)
		if denied {
			return DeniedByIdentity
		}
		caller = max(caller, allowed)
	}
	offered, denied := resource.asks(r)
	foreign := r.owner() != r.Account
	switch {
	case denied:
		return DeniedByResource
	case caller == none && (foreign || offered != direct):
		return NotAllowed
	case foreign && offered == none:
		return NotAllowedByOthers
	}
	return Allowed
}
