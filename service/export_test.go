package service

import (
	"slices"

	"github.com/runnel-io/runnel/api/awsapi"
)

// RemoveAWS removes the node's own APIs that have these signing names, so that a test's services can
// take their place and be called with real SDKs.
func (r *Registry) RemoveAWS(signingNames ...string) {
	r.aws = slices.DeleteFunc(r.aws, func(s awsapi.Service) bool { return slices.Contains(signingNames, s.SigningName) })
}
