package store

import (
	"encoding/json"
	"strings"

	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/internal/lib/lists"
)

// Permission is an Allow statement in the policy of a function, a version or an alias.
type Permission struct {
	ID            string `json:"ID"`
	Action        string `json:"Action"`
	Principal     string `json:"Principal"` // "*", an account, an ARN or the host name of a service
	SourceARN     string `json:"SourceARN,omitempty"`
	SourceAccount string `json:"SourceAccount,omitempty"`
}

// Statement returns p as JSON. Terraform reads it back, and expects AWS's spelling of the conditions.
func (p Permission) Statement(on Ref) string {
	type object = map[string]any
	statement := object{"Sid": p.ID, "Effect": "Allow", "Principal": "*", "Action": p.Action, "Resource": on.ARN()}
	// An account stays as it was written, or Terraform would replace the permission in every plan.
	if awsarn.Is(p.Principal) || strings.Trim(p.Principal, "0123456789") == "" {
		statement["Principal"] = object{"AWS": p.Principal}
	} else if p.Principal != "*" {
		statement["Principal"] = object{"Service": p.Principal}
	}
	conditions := object{}
	if p.SourceARN != "" {
		conditions["ArnLike"] = object{"AWS:SourceArn": p.SourceARN}
	}
	if p.SourceAccount != "" {
		conditions["StringEquals"] = object{"AWS:SourceAccount": p.SourceAccount}
	}
	if len(conditions) > 0 {
		statement["Condition"] = conditions
	}
	text, _ := json.Marshal(statement) // strings always encode
	return string(text)
}

// Policy returns the policy of the function or of one of its versions or aliases, or "" if there is none.
func (f *Function) Policy(qualifier string) string {
	statements := lists.Map(f.Permissions[qualifier], func(p Permission) string { return p.Statement(f.At(qualifier)) })
	if len(statements) == 0 {
		return ""
	}
	return `{"Version":"2012-10-17","Id":"default","Statement":[` + strings.Join(statements, ",") + "]}"
}
