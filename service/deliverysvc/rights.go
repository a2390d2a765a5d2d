package deliverysvc

import (
	"cmp"
	"strings"

	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/auth/deny"
	"github.com/runnel-io/runnel/delivery/definition"
)

// authorizeUse returns an error unless the caller may use the functions and the destination stream
// that d names. name is the delivery stream's full name.
func (s *Service) authorizeUse(name string, d *definition.Definition, authorize deny.Authorize) error {
	return cmp.Or(s.checkStream(name, d.Stream, authorize), s.checkInvocations(name, d, authorize), s.authorizeFunctions(name, d, authorize))
}

// checkStream returns an error if the destination is a stream of this cluster that the caller is denied.
// Delivery writes with the stored key, which an update keeps although the caller may not know its
// secret. A node has many addresses, so that key is also what identifies this cluster.
// A stream in AWS that is written with the node's credentials needs an Allow.
func (s *Service) checkStream(name string, to *definition.Stream, authorize deny.Authorize) error {
	if to == nil {
		return nil
	}
	owner, _ := s.env.Home.Split(name)
	if arn := writtenAsNode(owner, to); arn != "" {
		return authorize("kinesis:PutRecords", arn)
	}
	if _, ours := s.broker.Key(to.KeyID); !ours {
		return nil
	}
	return deny.Check(authorize, s.targetARN(owner.Region, to), "kinesis:PutRecords", "kinesis:PutRecord")
}

// checkInvocations covers the functions that need no Allow: the operator's, and those not uploaded yet.
// The operator's are found by name alone, so the account and region in the given ARN must not matter.
func (s *Service) checkInvocations(name string, d *definition.Definition, authorize deny.Authorize) error {
	if !d.Processing.Enabled {
		return nil
	}
	owner, _ := s.env.Home.Split(name)
	for _, processor := range d.Processing.Processors {
		for _, p := range processor.Parameters {
			_, function, found := strings.Cut(strings.TrimSpace(p.Value), ":function:")
			if p.Name != "LambdaArn" || !found {
				continue
			}
			arn := awsarn.New("lambda", owner, "function:"+function)
			if err := deny.Check(authorize, arn, "lambda:InvokeFunction"); err != nil {
				return err
			}
		}
	}
	return nil
}
