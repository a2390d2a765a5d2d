package async

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"
	"unicode"

	"github.com/google/uuid"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/internal/aws/messaging"
	"github.com/runnel-io/runnel/internal/aws/principal"
	"github.com/runnel-io/runnel/service/functionsvc/internal/store"
	"github.com/runnel-io/runnel/service/internal/lake"
)

// maxChain limits the invocations that one event causes through destinations, which may form a loop.
const maxChain = 16

// actor returns the function's bound role or, if it has none, the principal who named a destination.
func actor(ref store.Ref, f *store.Function, owner *principal.Principal) *auth.Caller {
	return cmp.Or(f.Bound, owner, &principal.Principal{}).Caller(ref.Realm)
}

// checkDestination returns an error unless the caller may send a function's invocation records to an ARN.
func (s *Events) checkDestination(ctx context.Context, as *auth.Caller, source store.Ref, arn string) error {
	switch {
	case messaging.Is(arn):
		return s.env.Messaging.Authorize(as, arn)
	case strings.HasPrefix(arn, awsarn.S3):
		return s.inBucket(as, arn, source.Name+"/", func(v *lake.View, at lake.Location) error { return v.Check(ctx, lake.ActionPut, at) })
	}
	target, err := s.targetFunction(ctx, as, arn)
	if err != nil {
		return err
	}
	if target == source {
		return invalid("A function cannot be its own destination.")
	}
	return s.invoker.Runnable(ctx, target)
}

func (s *Events) targetFunction(ctx context.Context, as *auth.Caller, arn string) (store.Ref, error) {
	target, err := store.ParseOwnRef(as.Realm, arn)
	if err != nil || !awsarn.Is(arn) {
		return target, invalid("A destination must be the ARN of an SQS queue, an SNS topic, a bucket, or a function in the same account and region, not %.350q.", arn)
	}
	return target, s.invoker.Authorize(ctx, as, target)
}

func (s *Events) inBucket(as *auth.Caller, arn, key string, use func(*lake.View, lake.Location) error) error {
	folder, err := lake.Parse("s3://" + strings.TrimPrefix(arn, awsarn.S3))
	if err != nil {
		return err
	}
	owner := as.AsOwner()
	view := s.lake.For(owner.Account, func(action, resource string) error { return s.env.Guard.Authorize(&owner, action, resource) })
	defer view.Close()
	return use(view, folder.Join("aws/lambda/async/"+key))
}

// notify tells the destination and the dead-letter target about an event that has ended, unless they know.
func (s *step) notify(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	destination, deadLetter := s.config.OnFailure, s.function.DeadLetterARN
	if s.Condition == succeeded {
		destination, deadLetter = s.config.OnSuccess, ""
	}
	var reportErr, deadLetterErr error
	if deadLetter != "" && !s.DeadLettered {
		deadLetterErr = s.sendDeadLetter(ctx, deadLetter)
		s.DeadLettered = deadLetterErr == nil
	}
	if destination != "" && !s.Reported {
		reportErr = s.report(ctx, destination)
		s.Reported = reportErr == nil
	}
	return cmp.Or(reportErr, deadLetterErr)
}

func (s *step) report(ctx context.Context, arn string) error {
	as, record := actor(s.ref, s.function, &s.config.Owner), s.record()
	switch {
	case messaging.Is(arn):
		return s.env.Messaging.Send(ctx, as, arn, "", string(record))
	case strings.HasPrefix(arn, awsarn.S3):
		at := time.UnixMilli(s.EndedMs).UTC()
		key := fmt.Sprintf("%s/%s.%02d.%02d-%s", s.ref.Name, at.Format("2006/01/02/2006-01-02T15"), at.Minute(), at.Second(), s.ID)
		return s.inBucket(as, arn, key, func(v *lake.View, at lake.Location) error { return v.Put(ctx, at, bytes.NewReader(record)) })
	case s.Hops+1 >= maxChain:
		s.invoker.Log(s.ref, s.RequestID, fmt.Sprintf("The destination was not invoked, because one event has already caused %d invocations.", maxChain))
		return nil
	}
	target, err := s.targetFunction(ctx, as, arn)
	if err != nil {
		return err
	}
	return s.add(ctx, target, event{RequestID: uuid.NewString(), Hops: s.Hops + 1}, record)
}

// record returns Lambda's invocation record.
func (s *step) record() []byte {
	type object = map[string]any
	record := object{
		"version": "1.0", "timestamp": time.UnixMilli(s.EndedMs).UTC().Format("2006-01-02T15:04:05.000Z"),
		"requestContext": object{
			"requestId": s.RequestID, "functionArn": qualifiedARN(s.ref), "condition": s.Condition, "approximateInvokeCount": s.Attempts,
		},
		"requestPayload": embed(s.request),
	}
	if s.Condition != ageExceeded {
		response := object{"statusCode": 200, "executedVersion": cmp.Or(s.Version, store.Latest)}
		if s.Condition != succeeded {
			response["functionError"] = "Unhandled"
		}
		record["responseContext"] = response
	}
	if len(s.response) > 0 {
		record["responsePayload"] = embed(s.response)
	}
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false) // escapes could push the record over a destination's size limit
	_ = encoder.Encode(record)   // embed has checked the payloads
	return bytes.TrimSpace(text.Bytes())
}

// embed returns a payload as JSON or, because a custom runtime can return anything, as a string.
func embed(payload []byte) any {
	if json.Valid(payload) {
		return json.RawMessage(payload)
	}
	return string(payload)
}

// sendDeadLetter sends the event as it was received, with Lambda's attributes.
func (s *step) sendDeadLetter(ctx context.Context, arn string) error {
	var failure struct{ ErrorMessage string }
	_ = json.Unmarshal(s.response, &failure) // without a message, the condition stands in
	message := strings.Map(func(r rune) rune {
		if unicode.IsGraphic(r) || r == '\n' || r == '\t' {
			return r
		}
		return -1 // SQS would reject the whole message
	}, failure.ErrorMessage[:min(len(failure.ErrorMessage), 1024)])
	status := "200"
	if s.Attempts == 0 {
		status = "429"
	}
	return s.env.Messaging.Send(ctx, actor(s.ref, s.function, s.function.DeadLetterOwner), arn, "", string(s.request),
		messaging.Attribute{Name: "RequestID", Type: "String", Value: s.RequestID},
		messaging.Attribute{Name: "ErrorCode", Type: "Number", Value: status},
		messaging.Attribute{Name: "ErrorMessage", Type: "String", Value: cmp.Or(message, s.Condition)})
}
