package s3api

import (
	"encoding/json"
	"encoding/xml"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/internal/aws/tags"
)

const (
	maxBucketTags = 50
	maxObjectTags = 10
	// maxTagBytes keeps an account's 1,000 buckets within a small share of the cluster's metadata.
	maxTagBytes = 8 << 10
)

type tag struct{ Key, Value string }

type taggingRequest struct {
	XMLName xml.Name `xml:"Tagging"`
	Tags    []tag    `xml:"TagSet>Tag"`
}

// addTags adds tags to a set that may then have at most limit.
func addTags(set map[string]string, added []tag, limit int) error {
	seen := map[string]bool{}
	for _, t := range added {
		switch {
		case !tags.Fits(t.Key, "") || !isText(t.Key) || strings.HasPrefix(t.Key, "aws:"):
			return badRequest("InvalidTag", "The tag key %.150q is invalid: a key has 1 to 128 printable characters and does not begin with aws:.", t.Key)
		case !tags.Fits(t.Key, t.Value) || !isText(t.Value):
			return badRequest("InvalidTag", "The value of tag %q is invalid: a value has up to 256 printable characters.", t.Key)
		case seen[t.Key]:
			return badRequest("InvalidTag", "Cannot provide multiple tags with the key %q.", t.Key)
		}
		if set[t.Key], seen[t.Key] = t.Value, true; len(set) > limit {
			return badRequest("InvalidTag", "There can be at most %d tags.", limit)
		}
	}
	if stored, _ := json.Marshal(set); len(stored) > maxTagBytes { // strings always encode
		return badRequest("InvalidTag", "The tags can have at most %d bytes in all, counted as JSON.", maxTagBytes)
	}
	return nil
}

func parseTagHeader(header string) (map[string]string, error) {
	query, err := url.ParseQuery(header)
	if err != nil {
		return nil, invalid("x-amz-tagging must be URL-encoded, as in key1=value1&key2=value2.")
	}
	var tags []tag
	for key, values := range query {
		for _, value := range values {
			tags = append(tags, tag{key, value})
		}
	}
	set := map[string]string{}
	return set, addTags(set, tags, maxObjectTags)
}

func tagList(name string, set map[string]string) element {
	list := group(name)
	for _, key := range slices.Sorted(maps.Keys(set)) {
		list.add(group("Tag", text("Key", key), text("Value", set[key])))
	}
	return list
}

func (c *call) getObjectTags() error {
	ref, err := c.object("GetObjectVersionTagging")
	if err != nil {
		return err
	}
	set, err := c.bucket.ObjectTags(c.ctx, ref)
	if err != nil {
		return err
	}
	return c.reply(group("Tagging", tagList("TagSet", set)))
}

func (c *call) putObjectTags() error {
	var request taggingRequest
	if err := c.readXML(&request); err != nil {
		return err
	}
	set := map[string]string{}
	if err := addTags(set, request.Tags, maxObjectTags); err != nil {
		return err
	}
	return c.setObjectTags("PutObjectVersionTagging", set)
}

func (c *call) deleteObjectTags() error { return c.setObjectTags("DeleteObjectVersionTagging", nil) }

func (c *call) setObjectTags(versionAction string, set map[string]string) error {
	ref, err := c.object(versionAction)
	if err != nil {
		return err
	}
	return c.bucket.SetObjectTags(c.ctx, ref, set)
}

func (c *call) getBucketTags() error {
	if len(c.bucket.Tags) == 0 {
		return fail(http.StatusNotFound, "NoSuchTagSet", "The TagSet does not exist.")
	}
	return c.reply(group("Tagging", tagList("TagSet", c.bucket.Tags)))
}

func (c *call) putBucketTags() error {
	var request taggingRequest
	if err := c.readXML(&request); err != nil {
		return err
	}
	return c.replaceBucketTags(request.Tags)
}

func (c *call) deleteBucketTags() error { return c.replaceBucketTags(nil) }

func (c *call) replaceBucketTags(tags []tag) error {
	return c.Buckets.UpdateTags(c.ctx, c.bucket, func(set map[string]string) error {
		clear(set)
		return addTags(set, tags, maxBucketTags)
	})
}

func (c *call) listResourceTags() error {
	return c.reply(group("ListTagsForResourceResult", tagList("Tags", c.bucket.Tags)))
}

func (c *call) tagResource() error {
	var request struct {
		XMLName xml.Name `xml:"TagResourceRequest"`
		Tags    []tag    `xml:"Tags>Tag"`
	}
	if err := c.readXML(&request); err != nil {
		return err
	}
	return c.Buckets.UpdateTags(c.ctx, c.bucket, func(set map[string]string) error { return addTags(set, request.Tags, maxBucketTags) })
}

func (c *call) untagResource() error {
	return c.Buckets.UpdateTags(c.ctx, c.bucket, func(set map[string]string) error {
		for _, key := range c.query["tagKeys"] {
			delete(set, key)
		}
		return nil
	})
}
