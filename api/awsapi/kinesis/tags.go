package kinesis

import (
	"fmt"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/aws/tags"
	"github.com/runnel-io/runnel/internal/lib/sorting"
)

// tagErrors are the errors of all operations on tags.
var tagErrors = []string{
	awsapi.CodeResourceNotFound, awsapi.CodeResourceInUse, awsapi.CodeInvalidArgument, awsapi.CodeLimitExceeded,
}

var (
	tagKey = shapes.Text(1, 128)
	tagMap = &shape.Shape{
		Kind: shape.Map, Name: "TagMap", Bounds: shape.Between(1, 200), Key: tagKey,
		Element: shapes.Text(0, 256),
	}
	tagKeys = shapes.List(tagKey, 1, 50)
)

// tagsOf reads the Tags of a request, by key. to is what will bear them, for errors.
func tagsOf(r *awsapi.Request, to string) ([]broker.Tag, error) {
	items := r.Get("Tags").Items
	list := make([]broker.Tag, 0, len(items)/2)
	for i := 0; i+1 < len(items); i += 2 {
		list = append(list, broker.Tag{Key: string(items[i].Bytes), Value: string(items[i+1].Bytes)})
	}
	texts := make([]string, 0, len(items))
	for _, t := range list {
		texts = append(texts, t.Key, t.Value)
	}
	sorting.Stable(list, func(a, b broker.Tag) int { return strings.Compare(a.Key, b.Key) })
	return list, tags.CheckKinesisAdded(texts, to)
}

// tagKeysOf reads the TagKeys of a request.
func tagKeysOf(r *awsapi.Request, from string) ([]string, error) {
	keys := shapes.Texts(r.Get("TagKeys"))
	return keys, tags.CheckKinesisRemoved(keys, from)
}

// bearer is how errors about tags call a stream.
func (s service) bearer(name string) string {
	return fmt.Sprintf("stream %s under account %s", s.plain(name), s.account(name))
}

// bearerOf is the same for a stream or consumer.
func (s service) bearerOf(of broker.Resource) string {
	if of.Consumer == "" {
		return s.bearer(of.Stream)
	}
	return "consumer " + of.Consumer + " of " + s.bearer(of.Stream)
}

// tagList writes tags as the service lists them.
func tagList(o shape.Out, tags []broker.Tag) {
	shapes.WriteList(o, "Tags", tags, func(o shape.Out, t broker.Tag) {
		o.Text("Key", t.Key)
		o.Text("Value", t.Value)
	})
}
