package s3api

import (
	"cmp"
	"encoding/xml"
	"errors"
	"regexp"
	"strings"

	"github.com/runnel-io/runnel/service/bucketsvc/internal/registry"
	"github.com/runnel-io/runnel/service/internal/bucketclaim"
)

// firstRegion is where S3 has no location constraint, and where creating one's own bucket again succeeds.
const firstRegion = "us-east-1"

var regionName = regexp.MustCompile(`^[a-z0-9-]{0,64}$`)

type createRequest struct {
	XMLName            xml.Name `xml:"CreateBucketConfiguration"`
	LocationConstraint string
	Tags               []tag   `xml:"Tags>Tag"`
	Unknown            unknown `xml:",any"`
}

func (c *call) createBucket() error {
	var request createRequest
	if c.HTTP.ContentLength != 0 {
		if err := c.readXML(&request); err != nil {
			return err
		}
	}
	if !regionName.MatchString(request.LocationConstraint) {
		return badRequest("InvalidLocationConstraint", "The location constraint %.100q is not the name of a region.", request.LocationConstraint)
	}
	d := registry.Definition{Name: bucketName(c.HTTP), Realm: c.Caller.Realm, Tags: map[string]string{}, Settings: c.initialSettings()}
	d.Region = cmp.Or(request.LocationConstraint, d.Region)
	err := cmp.Or(request.Unknown.check(), addTags(d.Tags, request.Tags, maxBucketTags))
	if err == nil && len(d.Tags) > 0 {
		err = c.Authorize("s3:TagResource", arn(d.Name, ""))
	}
	if err != nil {
		return err
	}
	err = c.Buckets.Create(c.ctx, d)
	if repeated := errors.Is(err, registry.ErrOwned) && d.Region == firstRegion && len(d.Tags) == 0; err != nil && !repeated {
		return err
	}
	c.set("Location", "/"+d.Name)
	c.set("x-amz-bucket-arn", arn(d.Name, ""))
	return nil
}

func (c *call) headBucket() error {
	c.set("x-amz-bucket-region", c.bucket.Region)
	c.set("x-amz-bucket-arn", arn(c.bucket.Name, ""))
	return nil
}

func (c *call) deleteBucket() error {
	err := c.Buckets.Delete(c.ctx, c.bucket)
	if err == nil && (c.bucket.Settings[bucketclaim.AccessPolicy] != "" || c.bucket.Remote != nil) {
		c.awaitPolicy() // or the policy, or an upload in progress, could reach the next bucket of that name
	}
	return err
}

func (c *call) listBuckets() error {
	const most = 10000
	limit, err := c.count("max-buckets", most)
	if err != nil || limit < 1 || limit > most {
		return invalid("max-buckets must be an integer between 1 and %d.", most)
	}
	var after, next string
	if token := c.query.Get("continuation-token"); token != "" {
		if after, _, err = decodeToken(token); err != nil {
			return err
		}
	}
	all, err := c.Buckets.List(c.ctx, c.Caller.Account)
	if err != nil {
		return err
	}
	buckets, prefix, region := group("Buckets"), c.query.Get("prefix"), c.query.Get("bucket-region")
	for _, d := range all {
		if d.Name <= after || !strings.HasPrefix(d.Name, prefix) || region != "" && d.Region != region {
			continue
		}
		if len(buckets.members) == limit {
			next = encodeToken(after, 0)
			break
		}
		after = d.Name
		buckets.add(group("Bucket", text("Name", d.Name), timestamp("CreationDate", d.Created), text("BucketRegion", d.Region), text("BucketArn", arn(d.Name, ""))))
	}
	return c.reply(group("ListAllMyBucketsResult", account("Owner", c.Caller.Account), buckets, optional("Prefix", prefix), optional("ContinuationToken", next)))
}

func (c *call) getLocation() error {
	if c.bucket.Region == firstRegion {
		return c.reply(group("LocationConstraint"))
	}
	return c.reply(text("LocationConstraint", c.bucket.Region))
}
