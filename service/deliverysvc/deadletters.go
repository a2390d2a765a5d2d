package deliverysvc

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io/fs"
	"strings"
	"time"

	"github.com/runnel-io/runnel/api/grpcapi"
	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/delivery"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/setaside"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/service/internal/bucketclaim"
	"github.com/runnel-io/runnel/stream"
)

const (
	lettersPerPage = 100
	objectsPerPage = 50 // each costs three requests to the object store
	letterBytes    = 16 << 10
	codeBytes      = 256
	messageBytes   = 2 << 10
	usualPageBytes = 256 << 10
	pageTimeout    = time.Minute
)

// The dead letters of a delivery stream are those in the cluster, followed by those in its bucket. It has
// both if the cluster has gained or lost bucket storage.

// errorOutput is the delivery.Aside of one version of a delivery stream. It chooses the place for each batch.
type errorOutput struct {
	s          *Service
	of         *delivery.Stream
	version    int
	definition *definition.Definition
	bucket     delivery.Aside // nil if the definition has none
}

func (o errorOutput) Put(ctx context.Context, b *destination.Batch, failed []destination.Failure, t setaside.Try) error {
	if !o.s.lettersInCluster(o.definition) {
		if problem := o.s.storageProblem(); problem != "" {
			return errors.New(problem)
		}
		return o.bucket.Put(ctx, b, failed, t)
	}
	d, err := o.s.broker.LookupDelivery(o.of.Name)
	if err != nil || d.ID != o.of.ID {
		return errors.New("the delivery stream was deleted")
	}
	output, err := clusterOutput(o.s.archiveOf(&d), d.Name, o.version)
	if err != nil {
		return err
	}
	return output.Put(ctx, b, failed, t)
}

// retry delivers the next error object again; see delivery.Engine.DeliverAgain.
func (s *Service) retry(ctx context.Context, name string, version int, which setaside.Which, dryRun bool) (delivery.Again, error) {
	if s.engine == nil {
		return delivery.Again{}, stream.Errorf(stream.CodeUnavailable, "Delivery is not enabled on this server.")
	}
	d, err := s.broker.LookupDelivery(name)
	if err != nil {
		return delivery.Again{}, err
	}
	if which.After == "" || isClusterObject(name, which.After) {
		output, err := clusterOutput(s.archiveOf(&d).ForRetry(), name, version)
		if err != nil {
			return delivery.Again{}, err
		}
		if again, err := s.engine.DeliverAgainFrom(ctx, name, version, output, which, dryRun); err != nil || again.Object != "" {
			return again, err
		}
		which.After = ""
	}
	if ok, err := s.awaitErrorBucket(ctx, &d); !ok {
		return delivery.Again{}, err
	}
	return s.engine.DeliverAgain(ctx, name, version, which, dryRun)
}

// awaitErrorBucket reports whether a delivery stream writes its dead letters to a bucket that may be used now.
func (s *Service) awaitErrorBucket(ctx context.Context, d *broker.Delivery) (bool, error) {
	def, err := definition.Decode(d.Definition)
	if err != nil || s.lettersInCluster(def) {
		return false, err
	}
	err = s.AwaitSharedBuckets(ctx)
	return err == nil, err
}

func (s *statusServer) ReadDeadLetters(ctx context.Context, req *runnelv1.ReadDeadLettersRequest) (*runnelv1.ReadDeadLettersResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, pageTimeout)
	defer cancel()
	resp, err := s.readDeadLetters(ctx, req.GetName(), req.GetFrom())
	return resp, wire.Status(err)
}

// readDeadLetters returns a page from either the cluster or the bucket, so that a failing bucket hides
// nothing that is in the cluster.
func (s *statusServer) readDeadLetters(ctx context.Context, name string, from *runnelv1.DeadLetterPosition) (*runnelv1.ReadDeadLettersResponse, error) {
	d, err := s.describeForPage(ctx, name, from)
	if err != nil {
		return nil, err
	}
	if s.engine == nil {
		return nil, stream.Errorf(stream.CodeInvalidArgument, "Delivery is not enabled on this server.")
	}
	def, err := definition.Decode(d.Definition)
	if err != nil {
		return nil, err
	}
	if at := cmp.Or(from.GetObject(), from.GetAfter()); at == "" || isClusterObject(d.Name, at) {
		output, err := clusterOutput(s.archiveOf(&d), d.Name, int(d.Version))
		if err != nil {
			return nil, err
		}
		page, err := s.read(ctx, output, "", from, func(string) error { return s.maySeeRecords(ctx, &d) })
		if err != nil || page.Next != nil || s.lettersInCluster(def) {
			return page, err
		}
		if n := len(page.Letters); n > 0 {
			page.Next = &runnelv1.DeadLetterPosition{After: page.Letters[n-1].Object}
			return page, nil
		}
		from = nil
	}
	if ok, err := s.awaitErrorBucket(ctx, &d); !ok {
		return &runnelv1.ReadDeadLettersResponse{}, err
	}
	output, bucket, err := s.bucketOutput(ctx, &d)
	if err != nil {
		return nil, err
	}
	return s.read(ctx, output, bucket, from, func(object string) error {
		return grpcapi.Authorize(ctx, "s3:GetObject", awsarn.S3+bucket+"/"+object)
	})
}

// describeForPage counts only the first page against the account's five DescribeDeliveryStream calls a second.
func (s *statusServer) describeForPage(ctx context.Context, name string, from *runnelv1.DeadLetterPosition) (broker.Delivery, error) {
	if from == nil {
		return s.broker.DescribeDelivery(ctx, name)
	}
	return s.broker.LatestDelivery(ctx, name)
}

func (s *Service) maySeeRecords(ctx context.Context, d *broker.Delivery) error {
	action, resource := s.rightToRecords(d)
	return grpcapi.Authorize(ctx, action, resource)
}

// read is readPage for one caller at a time.
func (s *statusServer) read(ctx context.Context, output *setaside.Output, bucket string, from *runnelv1.DeadLetterPosition, mayOpen func(string) error) (*runnelv1.ReadDeadLettersResponse, error) {
	select {
	case s.reading <- struct{}{}:
		defer func() { <-s.reading }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	return readPage(ctx, output, bucket, from, mayOpen)
}

// bucketOutput returns the error output in a delivery stream's bucket, if the caller may list that.
func (s *statusServer) bucketOutput(ctx context.Context, d *broker.Delivery) (*setaside.Output, string, error) {
	output, bucket, err := s.engine.ErrorOutput(ctx, d.Name, int(d.Version))
	if err != nil {
		return nil, "", err
	}
	if s.env.Strict { // policies take a bucket to be the home account's, but an operator may have reassigned it
		claim, err := bucketclaim.Get(ctx, s.broker, bucket)
		if err != nil {
			return nil, "", err
		}
		if claim.Account != "" && claim.Account != s.env.Home.Account {
			return nil, "", stream.Errorf(stream.CodeAccessDenied, bucketOfAnother, bucket)
		}
	}
	return output, bucket, grpcapi.Authorize(ctx, "s3:ListBucket", awsarn.S3+bucket)
}

// readPage opens only the objects that output lists, never a key that the caller has sent. bucket is ""
// for the cluster.
func readPage(ctx context.Context, output *setaside.Output, bucket string, from *runnelv1.DeadLetterPosition, mayOpen func(object string) error) (*runnelv1.ReadDeadLettersResponse, error) {
	resp := &runnelv1.ReadDeadLettersResponse{Bucket: bucket}
	after := from.GetAfter()
	for range objectsPerPage {
		object, err := output.Next(ctx, setaside.Which{After: after})
		if err != nil && bucket == "" {
			return nil, err
		}
		if err != nil {
			return nil, stream.Errorf(stream.CodeUnavailable, "cannot read bucket %s: %s", bucket, clip(err.Error(), messageBytes))
		}
		if object == "" {
			return resp, nil
		}
		if err := mayOpen(object); err != nil {
			return nil, err
		}
		var line uint32
		if bucket == "" && object == from.GetObject() { // an object in a bucket may have been reformatted
			line = from.GetLines()
		}
		for letter, err := range output.LettersAfter(ctx, object, int(line)) {
			switch line++; {
			case ctx.Err() != nil:
				return nil, ctx.Err()
			case errors.Is(err, fs.ErrNotExist): // a retry has just removed it
			case err == nil && object == from.GetObject() && line <= from.GetLines():
			case len(resp.Letters) == lettersPerPage:
				resp.Next = &runnelv1.DeadLetterPosition{After: after, Object: object, Lines: line - 1}
				return resp, nil
			case err != nil:
				resp.Letters = append(resp.Letters, &runnelv1.DeadLetter{Object: object, Line: line, Unreadable: true, Message: clip(err.Error(), messageBytes)})
			default:
				resp.Letters = append(resp.Letters, &runnelv1.DeadLetter{
					Object: object, Line: line, Code: clip(letter.Code, codeBytes), Message: clip(letter.Message, messageBytes),
					Record: letter.ID.String(), ArrivedMs: letter.ArrivedMs,
					Data: bytes.Clone(letter.Data[:min(len(letter.Data), letterBytes)]), Size: uint32(len(letter.Data)),
				})
			}
		}
		after = object
	}
	resp.Next = &runnelv1.DeadLetterPosition{After: after}
	return resp, nil
}

// clip returns a copy of at most limit bytes of text, as the valid UTF-8 that protobuf requires.
func clip(text string, limit int) string {
	return strings.Clone(strings.ToValidUTF8(text[:min(len(text), limit)], ""))
}
