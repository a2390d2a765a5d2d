package logsvc

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/auth/deny"
	"github.com/runnel-io/runnel/internal/aws/logsink"
	"github.com/runnel-io/runnel/internal/lib/sorting"
	"github.com/runnel-io/runnel/service/logsvc/internal/store"
)

//go:generate go run github.com/runnel-io/runnel/api/awsapi/shapes/shapegen logs CreateLogGroup DeleteLogGroup DescribeLogGroups PutRetentionPolicy DeleteRetentionPolicy AssociateKmsKey DisassociateKmsKey PutLogGroupDeletionProtection TagResource UntagResource ListTagsForResource TagLogGroup UntagLogGroup ListTagsLogGroup CreateLogStream DeleteLogStream DescribeLogStreams PutLogEvents GetLogEvents FilterLogEvents PutSubscriptionFilter DeleteSubscriptionFilter DescribeSubscriptionFilters

// maxPage is the default and the greatest limit of a listing.
const maxPage = 50

type (
	handler      = func(context.Context, *awsapi.Request) (shape.Reply, error)
	groupHandler = func(context.Context, *awsapi.Request, *store.Group) (shape.Reply, error)
)

func (s *Service) operations() []awsapi.Operation {
	all := []awsapi.Operation{
		{Name: "CreateLogGroup", Input: createLogGroupInput, Handle: s.createGroup},
		{Name: "DeleteLogGroup", Input: deleteLogGroupInput, Handle: s.inGroup(s.deleteGroup)},
		{Name: "DescribeLogGroups", Input: describeLogGroupsInput, Handle: s.describeGroups, Resource: allGroups},
		{Name: "PutRetentionPolicy", Input: putRetentionPolicyInput, Handle: s.inGroup(s.putRetention)},
		{Name: "DeleteRetentionPolicy", Input: deleteRetentionPolicyInput, Handle: s.inGroup(s.deleteRetention)},
		{Name: "AssociateKmsKey", Input: associateKmsKeyInput, Handle: s.inGroup(s.setKey)},
		{Name: "DisassociateKmsKey", Input: disassociateKmsKeyInput, Handle: s.inGroup(s.setKey)},
		{Name: "PutLogGroupDeletionProtection", Input: putLogGroupDeletionProtectionInput, Handle: s.inGroup(s.protect)},

		{Name: "TagResource", Input: tagResourceInput, Handle: s.inGroup(s.tag), Resource: groupARN},
		{Name: "UntagResource", Input: untagResourceInput, Handle: s.inGroup(s.untag("tagKeys")), Resource: groupARN},
		{Name: "ListTagsForResource", Input: listTagsForResourceInput, Handle: s.inGroup(listTags), Resource: groupARN},
		{Name: "TagLogGroup", Input: tagLogGroupInput, Handle: s.inGroup(s.tag)},
		{Name: "UntagLogGroup", Input: untagLogGroupInput, Handle: s.inGroup(s.untag("tags"))},
		{Name: "ListTagsLogGroup", Input: listTagsLogGroupInput, Handle: s.inGroup(listTags)},

		{Name: "CreateLogStream", Input: createLogStreamInput, Handle: s.inGroup(s.createStream)},
		{Name: "DeleteLogStream", Input: deleteLogStreamInput, Handle: s.inGroup(s.deleteStream)},
		{Name: "DescribeLogStreams", Input: describeLogStreamsInput, Handle: s.inGroup(s.describeStreams)},

		{Name: "PutLogEvents", Input: putLogEventsInput, Handle: s.inGroup(s.putEvents), Unaudited: true, MaxValues: 8 * store.MaxBatchEvents},
		{Name: "GetLogEvents", Input: getLogEventsInput, Handle: s.inGroup(s.getEvents), Unaudited: true},
		{Name: "FilterLogEvents", Input: filterLogEventsInput, Handle: s.inGroup(s.filterEvents), Unaudited: true},

		{Name: "PutSubscriptionFilter", Input: putSubscriptionFilterInput, Handle: s.inGroup(s.putFilter)},
		{Name: "DeleteSubscriptionFilter", Input: deleteSubscriptionFilterInput, Handle: s.inGroup(s.deleteFilter)},
		{Name: "DescribeSubscriptionFilters", Input: describeSubscriptionFiltersInput, Handle: s.inGroup(s.describeFilters)},
	}
	for i, op := range all {
		if op.Resource == nil {
			all[i].Resource = streamARN
		}
		all[i].Handle = func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			// Most operations are authorized with a longer ARN, which a Deny on the group's own would miss.
			if arn, err := groupARN(r); err == nil {
				if err := deny.Check(r.Authorize, arn, "logs:"+op.Name); err != nil {
					return nil, err
				}
			}
			reply, err := op.Handle(ctx, r)
			return reply, apiError(err)
		}
	}
	return all
}

func invalid(format string, args ...any) error {
	return &awsapi.Error{Code: "InvalidParameterException", Message: fmt.Sprintf(format, args...)}
}

// apiError gives an error the code that it has in this API.
func apiError(err error) error {
	if err == nil {
		return nil
	}
	e := *awsapi.ErrorOf(err)
	switch {
	case e.Code == awsapi.CodeInvalidArgument:
		e.Code = "InvalidParameterException"
	case e.Code == awsapi.CodeResourceInUse:
		e.Code = "ResourceAlreadyExistsException"
	case e.Code == awsapi.CodeThroughputExceeded:
		e.Code = awsapi.CodeThrottling
	case e.Code == awsapi.CodeServiceUnavailable, errors.Is(err, context.DeadlineExceeded):
		e.Code, e.Status = "ServiceUnavailableException", http.StatusServiceUnavailable
	default:
		return err
	}
	return &e
}

// optionalText is r.Text for a member that the operation may not have.
func optionalText(r *awsapi.Request, name string) string {
	if !slices.ContainsFunc(r.Shape.Members, func(m shape.Member) bool { return m.Name == name }) {
		return ""
	}
	return r.Text(name)
}

// groupName returns the group that a request is about, whichever member names it.
func groupName(r *awsapi.Request) (string, error) {
	name := optionalText(r, "logGroupName")
	identifier := cmp.Or(optionalText(r, "logGroupIdentifier"), optionalText(r, "resourceIdentifier"), optionalText(r, "resourceArn"))
	if (name == "") == (identifier == "") {
		return "", invalid("Specify either the name or the identifier of a log group.")
	}
	return parseIdentifier(r, cmp.Or(name, identifier))
}

func parseIdentifier(r *awsapi.Request, identifier string) (string, error) {
	name := strings.TrimPrefix(identifier, logsink.GroupARN(r.Caller.Realm, ""))
	if name == "" || strings.Contains(name, ":") {
		return "", invalid("%.600q is not a log group in the caller's account and region.", identifier)
	}
	return name, nil
}

func groupARN(r *awsapi.Request) (string, error) {
	name, err := groupName(r)
	return logsink.GroupARN(r.Caller.Realm, name), err
}

func streamARN(r *awsapi.Request) (string, error) {
	name, err := groupName(r)
	return store.StreamARN(r.Caller.Realm, name, optionalText(r, "logStreamName")), err
}

func allGroups(r *awsapi.Request) (string, error) {
	return store.StreamARN(r.Caller.Realm, "", ""), nil
}

// inGroup returns a handler that first reads the request's group.
func (s *Service) inGroup(handle groupHandler) handler {
	return func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
		name, err := groupName(r)
		if err != nil {
			return nil, err
		}
		g, err := s.store.Group(ctx, r.Caller.Realm, name)
		if err != nil {
			return nil, err
		}
		return handle(ctx, r, g)
	}
}

// pageOf returns the requested page of a listing, ordered by a unique key, and the token of the next page.
func pageOf[T any](r *awsapi.Request, all []T, descending bool, key func(T) string) (page []T, next string, _ error) {
	after, err := hex.DecodeString(r.Text("nextToken"))
	if err != nil {
		return nil, "", errToken
	}
	direction := 1
	if descending {
		direction = -1
	}
	sorting.Sort(all, func(a, b T) int { return direction * strings.Compare(key(a), key(b)) })
	page, more := shapes.Page(all, r.Int("limit", maxPage), func(v T) bool { return len(after) == 0 || strings.Compare(key(v), string(after)) == direction })
	if more {
		next = hex.EncodeToString([]byte(key(page[len(page)-1])))
	}
	return page, next, nil
}

var errToken = invalid("The specified nextToken is invalid.")
