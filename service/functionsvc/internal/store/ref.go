package store

import (
	"cmp"
	"regexp"
	"strings"

	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/stream"
)

// Latest is the version that updates change.
const Latest = "$LATEST"

// Ref names a function, a version or an alias, which need not exist.
type Ref struct {
	stream.Realm
	Name string `json:"Name"`
	// Qualifier is a version or an alias. It is empty for Latest, which so has one ARN in policies.
	Qualifier string `json:"Qualifier,omitempty"`
}

var refPattern = regexp.MustCompile(`^(?:(?:arn:aws[a-z-]*:lambda:([a-z0-9-]{1,64}):)?(\d{12}):function:)?([\w-]{1,64})(?::([\w$.-]{1,128}))?$`)

// ParseRef parses a function's name, its ARN, or the partial ARN ACCOUNT:function:NAME. Parts that
// are left out are the caller's. The result may be of another account or region.
func ParseRef(caller stream.Realm, text string) (Ref, error) {
	m := refPattern.FindStringSubmatch(text)
	if m == nil {
		return Ref{}, stream.Errorf(stream.CodeValidation, "%.200q is not a function name or ARN. A name has 1 to 64 letters, digits, hyphens and underscores.", text)
	}
	ref := Ref{Realm: stream.Realm{Region: cmp.Or(m[1], caller.Region), Account: cmp.Or(m[2], caller.Account)}, Name: m[3]}
	if strings.Contains(m[4], ".") { // $LATEST.PUBLISHED
		return ref, ref.At(m[4]).NotFound()
	}
	return ref.At(m[4]), nil
}

// At returns another version or alias of the same function.
func (r Ref) At(qualifier string) Ref {
	if r.Qualifier = qualifier; qualifier == Latest {
		r.Qualifier = ""
	}
	return r
}

// Unqualified returns the function itself.
func (r Ref) Unqualified() Ref { return r.At("") }

// CheckUnqualified returns the error of an operation that applies only to a whole function, or nil.
func (r Ref) CheckUnqualified() error {
	if r.Qualifier != "" {
		return stream.Errorf(stream.CodeInvalidArgument, "This operation does not apply to a version or an alias. Omit the qualifier %s.", r.Qualifier)
	}
	return nil
}

// ARN returns the canonical ARN, against which policies are evaluated.
func (r Ref) ARN() string {
	if r.Qualifier != "" {
		return r.Unqualified().ARN() + ":" + r.Qualifier
	}
	return awsarn.New("lambda", r.Realm, "function:"+r.Name)
}

// NotFound returns the error for a function that does not exist.
func (r Ref) NotFound() error {
	return stream.Errorf(stream.CodeNotFound, "Function not found: %s", r.ARN())
}

// ParseOwnRef is ParseRef for a function that must be in the caller's account and region.
func ParseOwnRef(caller stream.Realm, text string) (Ref, error) {
	ref, err := ParseRef(caller, text)
	if err == nil {
		err = CheckRealm(caller, ref.Realm)
	}
	return ref, err
}

// CheckRealm returns an error unless a resource of owner is in the caller's account and region.
func CheckRealm(caller, owner stream.Realm) error {
	switch {
	case owner.Account != caller.Account:
		return stream.Errorf(stream.CodeAccessDenied, "Account %s cannot use the functions of account %.20s.", caller.Account, owner.Account)
	case owner.Region != caller.Region:
		return stream.Errorf(stream.CodeNotFound, "Functions of region %.64s cannot be reached from region %s.", owner.Region, caller.Region)
	}
	return nil
}
