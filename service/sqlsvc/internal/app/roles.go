package app

import (
	"cmp"

	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/service/internal/rolebind"
)

// ServicePrincipal is the service that the roles of an application must trust.
const ServicePrincipal = "kinesisanalytics.amazonaws.com"

// roleFor returns the role of a part. Version 2 of the API has one role for all parts, and a part that
// gRPC adds to an application of version 1 has none of its own.
func (d *Definition) roleFor(own string) string {
	if d.Input == nil {
		return cmp.Or(d.Role, own)
	}
	return cmp.Or(d.Role, own, d.Input.Source.Role)
}

func (d *Definition) right(r Resource, actions ...string) rolebind.Right {
	of, name := r.Split()
	return rolebind.Right{Role: d.roleFor(r.Role), Resource: NewResource(r.Kind, of, name).ARN, Actions: actions}
}

// InputRights returns the rights to read and pre-process the source, if there is one.
func (d *Definition) InputRights() (all []rolebind.Right) {
	switch {
	case d.Input == nil:
		return nil
	case d.Input.Source.Kind == Stream:
		all = append(all, d.right(d.Input.Source, "kinesis:GetRecords"))
	default: // no action reads a delivery stream
		all = append(all, d.right(d.Input.Source, "firehose:DescribeDeliveryStream"))
	}
	if d.Input.Processor != nil {
		all = append(all, d.SendRight(*d.Input.Processor))
	}
	return all
}

// SendRight returns the right to send records to a destination or a pre-processor.
func (d *Definition) SendRight(to Resource) rolebind.Right {
	switch to.Kind {
	case Stream:
		return d.right(to, "kinesis:PutRecords", "kinesis:PutRecord")
	case Delivery:
		return d.right(to, "firehose:PutRecordBatch", "firehose:PutRecord")
	default:
		return d.right(to, "lambda:InvokeFunction")
	}
}

// ReferenceRight returns the right to read the reference table, which d must have.
func (d *Definition) ReferenceRight() rolebind.Right {
	o := d.Reference.Object
	return rolebind.Right{Role: d.roleFor(o.Role), Resource: awsarn.S3 + o.Bucket() + "/" + o.Key, Actions: []string{"s3:GetObject"}}
}

// NamedRoles returns the ARNs of the roles in use, with duplicates.
func (d *Definition) NamedRoles() (all []string) {
	if d.Role != "" {
		return []string{d.Role}
	}
	for _, r := range d.InputRights() {
		all = append(all, r.Role)
	}
	for _, o := range d.Outputs {
		all = append(all, d.roleFor(o.Destination.Role))
	}
	if d.Logging != nil {
		all = append(all, d.roleFor(d.Logging.Role))
	}
	if d.Reference != nil {
		all = append(all, d.ReferenceRight().Role)
	}
	return all
}
