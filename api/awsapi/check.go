package awsapi

import (
	"errors"
	"fmt"
	"strings"
)

// Check returns an error for each operation that has no access rule, lacks what its protocol needs,
// or cannot be told from another. A node calls it before New.
func Check(services []Service) error {
	var errs []error
	taken := map[string]string{} // operations, by what identifies them in a request
	for _, s := range services {
		a := newAPI(s)
		if err := a.check(); err != nil {
			errs = append(errs, fmt.Errorf("AWS service %q: %w", a.SigningName, err))
			continue
		}
		for _, op := range s.Operations {
			name := a.SigningName + ":" + op.Name
			id, err := a.identify(&op)
			if other, ok := taken[id]; ok && err == nil {
				err = fmt.Errorf("it matches the same requests as %s", other)
			}
			taken[id] = name
			for _, err := range []error{err, a.checkAccess(&op), a.checkHandler(&op)} {
				if err != nil {
					errs = append(errs, fmt.Errorf("operation %s: %w", name, err))
				}
			}
		}
	}
	return errors.Join(errs...)
}

func (a *api) check() error {
	switch {
	case a.Protocol > RPCv2CBOR:
		return errors.New("unknown protocol")
	case !signingName.MatchString(a.SigningName):
		return errors.New("it needs a SigningName of letters, digits and hyphens")
	case a.Protocol.hasTarget() != (a.Target != ""):
		return errors.New("a Target is required for the protocols JSON11, JSON10 and RPCv2CBOR, and not allowed for others")
	case (a.Protocol == JSON10 || a.Protocol == RPCv2CBOR) && a.Namespace == "":
		return errors.New("its protocol needs a Namespace")
	case a.Protocol == Query && a.Version == "":
		return errors.New("the protocol Query needs a Version")
	}
	return nil
}

// identify returns what tells requests for op from all others.
func (a *api) identify(op *Operation) (string, error) {
	switch {
	case op.Name == "":
		return "", errors.New("it has no Name")
	case !a.Protocol.hasRoutes() && op.Route != "":
		return "", errors.New("its protocol has no routes")
	case a.Protocol.hasTarget():
		return a.target() + "." + op.Name, nil
	case a.Protocol == Query:
		return a.SigningName + " " + a.Version + " " + op.Name, nil
	}
	r, err := parseRoute(op.Route, op.RouteHeader)
	switch _, path, _ := strings.Cut(op.Route, " "); {
	case err != nil:
		return "", err
	case a.Protocol != HTTP:
		return a.SigningName + " " + r.Identity(), nil
	case !strings.HasPrefix(path, "/_") && op.Route != "GET /":
		return "", errors.New(`the path of an HTTP route must begin with "/_"`)
	}
	return r.Identity(), nil
}

func (a *api) checkAccess(op *Operation) error {
	switch {
	case op.AnyCaller && (op.Handle == nil || op.Resource != nil || op.Also != nil):
		return errors.New("only an operation with Handle and without Resource and Also can allow AnyCaller")
	case !op.Public && !op.AnyCaller && op.Resource == nil:
		return errors.New("it has no access rule: set Resource")
	case op.Public && (a.Protocol != HTTP || op.StreamBody || op.Resource != nil || op.Also != nil):
		return errors.New("only an HTTP route without StreamBody, Resource and Also can be Public")
	}
	return nil
}

func (a *api) checkHandler(op *Operation) error {
	handlers := 0
	for _, set := range []bool{op.Handle != nil, op.Stream != nil, op.Serve != nil} {
		if set {
			handlers++
		}
	}
	switch rest := a.Protocol.hasRoutes(); {
	case handlers != 1:
		return errors.New("it needs exactly one of Handle, Stream and Serve")
	case op.Stream != nil && a.Protocol != JSON11 && a.Protocol != JSON10:
		return errors.New("only the protocols JSON11 and JSON10 have event streams")
	case !rest && (op.Serve != nil || op.Input == nil):
		return errors.New("its protocol needs an Input, and has no Serve")
	case a.Protocol == RESTXML && (op.Serve == nil || op.Input != nil):
		return errors.New("the protocol RESTXML needs Serve, and has no Input")
	case op.StreamBody && (op.Serve == nil || op.Input != nil):
		return errors.New("a streamed body needs Serve, and cannot be decoded as an Input")
	}
	return nil
}

// WholeAccount is the Resource of an operation that concerns no single resource, such as a listing.
func WholeAccount(*Request) (string, error) { return "*", nil }
