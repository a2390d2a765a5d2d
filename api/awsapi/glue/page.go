package glue

import (
	"encoding/base64"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
)

// paging are the members of operations that answer in pages.
func paging(most int64) []shape.Member {
	return []shape.Member{
		shapes.Optional("NextToken", token, "the token from the previous page"),
		shapes.Optional("MaxResults", shapes.Integer(1, most), "page size; the maximum is the default"),
	}
}

// paged is the page that a request asks for, and the token of the next. Its order must be that
// of the keys as compare has it, so that nothing is left out that stays while pages are read.
func paged[T any](r *awsapi.Request, all []T, most int64, key func(*T) string, behind func(key, last string) bool) (page []T, next string, err error) {
	last, err := lastKey(r)
	if err != nil {
		return nil, "", err
	}
	begun := !r.Has("NextToken")
	page, more := shapes.Page(all, min(r.Int("MaxResults", most), most), func(item T) bool {
		begun = begun || behind(key(&item), last)
		return begun
	})
	if more {
		next = base64.RawURLEncoding.EncodeToString([]byte(key(&page[len(page)-1])))
	}
	return page, next, nil
}

// lastKey returns the key in the request's NextToken, or "" if it has none.
func lastKey(r *awsapi.Request) (string, error) {
	last, err := base64.RawURLEncoding.DecodeString(r.Text("NextToken"))
	if err != nil {
		return "", invalidInput("NextToken is invalid. Use the token from the previous response.")
	}
	return string(last), nil
}

func after(key, last string) bool { return key > last }

// answerPage writes a page as a member, with the token of the next if there is one.
func answerPage[T any](member string, page []T, next string) (shape.Reply, error) {
	if page == nil {
		page = []T{}
	}
	answer := map[string]any{member: page}
	if next != "" {
		answer["NextToken"] = next
	}
	return reply(answer)
}
