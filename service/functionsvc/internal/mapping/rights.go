package mapping

import (
	"cmp"
	"context"
	"io"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/internal/domain/awsarn"
	"github.com/runnel-io/runnel/internal/domain/principal"
	"github.com/runnel-io/runnel/internal/service/lake"
	"github.com/runnel-io/runnel/stream"
)

// bind validates a mapping and makes the caller its owner. It checks rights before existence, so that
// errors reveal nothing to a caller who lacks them.
func (r *Registry) bind(ctx context.Context, caller *auth.Caller, m *Mapping) error {
	parts := streamARN.FindStringSubmatch(m.StreamARN)
	if parts != nil {
		m.Stream = r.cfg.Env.Home.Full(stream.Realm{Region: parts[1], Account: parts[2]}, parts[3])
	}
	switch {
	case parts == nil || stream.Hidden(m.Stream):
		return invalid("EventSourceArn must be the ARN of a Kinesis stream or registered consumer, not %.300q. Other sources are not supported.", m.StreamARN)
	case parts[1] != caller.Region:
		return invalid("The stream must be in the region of the request, %s.", caller.Region)
	case m.Function.Realm != caller.Realm:
		return invalid("The function must be in the account and region of the request.")
	}
	m.Owner = principal.Of(caller)
	m.Cluster = r.clusterID()
	if err := cmp.Or(m.check(), r.checkRights(m)); err != nil {
		return err
	}
	info, err := r.broker.Latest(ctx, m.Stream)
	m.StreamID = info.ID
	if stream.CodeOf(err) == stream.CodeNotFound {
		return invalid("Stream not found: %s", m.StreamARN)
	}
	if err == nil {
		err = cmp.Or(r.checkConsumer(m), r.cfg.CheckFunction(ctx, m.Function))
	}
	if err == nil && m.OnFailure != "" {
		err = r.inFailureBucket(m, "", func(v *lake.View, at lake.Location) error { return v.Check(ctx, lake.ActionPut, at) })
	}
	if stream.CodeOf(err) == stream.CodeNotFound { // Lambda reserves "not found" for the mapping itself
		return invalid("%s", awsapi.ErrorOf(err).Message)
	}
	return err
}

// Authorize returns an error unless the mapping's owner may now read the stream and invoke the function.
func (r *Registry) Authorize(m *Mapping) error { return cmp.Or(r.checkRights(m), r.checkConsumer(m)) }

// consumer returns the name of the registered consumer that is the mapping's source, or "".
func (m *Mapping) consumer() string {
	_, path, _ := strings.Cut(m.StreamARN, "/") // a stream can be named "consumer" too
	_, rest, _ := strings.Cut(path, "/consumer/")
	name, _, _ := strings.Cut(rest, ":")
	return name
}

// checkConsumer ends the access that a consumer gave when it is deregistered.
func (r *Registry) checkConsumer(m *Mapping) error {
	if name := m.consumer(); name != "" && r.broker.ConsumerARN(m.Stream, name) != m.StreamARN {
		return stream.Errorf(stream.CodeNotFound, "The consumer %s is not registered.", m.StreamARN)
	}
	return nil
}

func (r *Registry) checkRights(m *Mapping) error {
	owner := m.Caller()
	if principal.IsKeyError(r.cfg.Guard.Good(owner)) {
		return stream.Errorf(stream.CodeAccessDenied, "The mapping has no valid access key. Call UpdateEventSourceMapping to run it with yours.")
	}
	read := "kinesis:GetRecords"
	if m.consumer() != "" {
		read = "kinesis:SubscribeToShard"
	}
	return cmp.Or(r.cfg.Guard.Authorize(owner, read, m.StreamARN), r.cfg.Guard.Authorize(owner, "lambda:InvokeFunction", m.Function.ARN()))
}

// PutReport writes an object into the mapping's folder in its failure bucket, with the owner's rights.
func (r *Registry) PutReport(ctx context.Context, m *Mapping, key string, content io.Reader) error {
	return r.inFailureBucket(m, key, func(v *lake.View, at lake.Location) error { return v.Put(ctx, at, content) })
}

func (r *Registry) inFailureBucket(m *Mapping, key string, use func(*lake.View, lake.Location) error) error {
	path, ok := strings.CutPrefix(m.OnFailure, awsarn.S3)
	if !ok {
		return invalid("The OnFailure destination must be a bucket, arn:aws:s3:::BUCKET, not %.350q. SQS, SNS and Kafka are not supported.", m.OnFailure)
	}
	folder, err := lake.Parse("s3://" + path)
	if err != nil {
		return err
	}
	owner := m.Caller().AsOwner()
	view := r.cfg.Lake.For(owner.Account, func(action, resource string) error { return r.cfg.Guard.Authorize(&owner, action, resource) })
	defer view.Close()
	return use(view, folder.Join("aws/lambda/"+m.UUID+"/"+key))
}
