package store

import (
	"cmp"
	"regexp"

	"github.com/runnel-io/runnel/internal/domain/awsarn"
	"github.com/runnel-io/runnel/stream"
)

// Latest is the only version that a function has.
const Latest = "$LATEST"

// Ref names a function, which need not exist.
type Ref struct {
	stream.Realm
	Name string `json:"Name"`
}

var refPattern = regexp.MustCompile(`^(?:(?:arn:aws[a-z-]*:lambda:([a-z0-9-]{1,64}):)?(\d{12}):function:)?([\w-]{1,64})(?::([\w$.-]{1,128}))?$`)

// ParseRef parses a function's name, its ARN, or the partial ARN ACCOUNT:function:NAME. Parts that
// are left out are the caller's. The result may be of another account or region.
func ParseRef(caller stream.Realm, text string) (Ref, error) {
	m := refPattern.FindStringSubmatch(text)
	if m == nil {
		return Ref{}, stream.Errorf(stream.CodeValidation, "%.200q is not a function name or ARN. A name has 1 to 64 letters, digits, hyphens and underscores.", text)
	}
	ref := Ref{stream.Realm{Region: cmp.Or(m[1], caller.Region), Account: cmp.Or(m[2], caller.Account)}, m[3]}
	return ref, ref.CheckQualifier(m[4])
}

// CheckQualifier returns an error unless qualifier is empty or Latest.
func (r Ref) CheckQualifier(qualifier string) error {
	if qualifier != "" && qualifier != Latest {
		return stream.Errorf(stream.CodeNotFound, "Function not found: %s:%.128s. Runnel has no aliases and no versions other than $LATEST.", r.ARN(), qualifier)
	}
	return nil
}

// ARN returns the canonical ARN, against which policies are evaluated.
func (r Ref) ARN() string {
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
