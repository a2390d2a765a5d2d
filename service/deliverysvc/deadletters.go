package deliverysvc

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"strings"
	"time"

	"github.com/runnel-io/runnel/api/grpcapi"
	"github.com/runnel-io/runnel/auth/awsarn"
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

func (s *statusServer) ReadDeadLetters(ctx context.Context, req *runnelv1.ReadDeadLettersRequest) (*runnelv1.ReadDeadLettersResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, pageTimeout)
	defer cancel()
	output, bucket, err := s.errorOutput(ctx, req.GetName())
	if err != nil {
		return nil, wire.Status(err)
	}
	select {
	case s.reading <- struct{}{}:
		defer func() { <-s.reading }()
	case <-ctx.Done():
		return nil, wire.Status(ctx.Err())
	}
	resp, err := readPage(ctx, output, bucket, req.GetFrom())
	return resp, wire.Status(err)
}

// errorOutput returns the error output of a delivery stream, if the caller may list its bucket.
func (s *statusServer) errorOutput(ctx context.Context, name string) (*setaside.Output, string, error) {
	d, err := s.broker.DescribeDelivery(ctx, name)
	if err != nil {
		return nil, "", err
	}
	if s.engine == nil {
		return nil, "", stream.Errorf(stream.CodeInvalidArgument, "Delivery is not enabled on this server.")
	}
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

// readPage opens only the objects that output lists, never a key that the caller has sent.
func readPage(ctx context.Context, output *setaside.Output, bucket string, from *runnelv1.DeadLetterPosition) (*runnelv1.ReadDeadLettersResponse, error) {
	resp := &runnelv1.ReadDeadLettersResponse{Bucket: bucket}
	after := from.GetAfter()
	for range objectsPerPage {
		object, err := output.Next(ctx, setaside.Which{After: after})
		if err != nil {
			return nil, stream.Errorf(stream.CodeUnavailable, "cannot read bucket %s: %s", bucket, clip(err.Error(), messageBytes))
		}
		if object == "" {
			return resp, nil
		}
		if err := grpcapi.Authorize(ctx, "s3:GetObject", awsarn.S3+bucket+"/"+object); err != nil {
			return nil, err
		}
		var line uint32
		for letter, err := range output.Letters(ctx, object) {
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
