package awsapi

import (
	"errors"
	"fmt"
)

// Check returns an error if an operation has no access rule.
func Check(services []Service) error {
	var errs []error
	for _, s := range services {
		for _, op := range s.Operations {
			if op.Resource == nil {
				errs = append(errs, fmt.Errorf("operation %s.%s has no access rule: set Resource", s.Target, op.Name))
			}
		}
	}
	return errors.Join(errs...)
}

// WholeAccount is the Resource of an operation that concerns no single resource, such as a listing.
func WholeAccount(*Request) (string, error) { return "*", nil }
