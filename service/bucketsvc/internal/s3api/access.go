package s3api

import (
	"cmp"
	"encoding/json"
	"encoding/xml"
	"net/http"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/runnel-io/runnel/auth/policy"
	"github.com/runnel-io/runnel/service/bucketsvc/internal/backend"
	"github.com/runnel-io/runnel/service/internal/bucketclaim"
	"github.com/runnel-io/runnel/service/internal/fanout"
)

const maxPolicy = 20 << 10

func malformedPolicy(format string, args ...any) error {
	return badRequest("MalformedPolicy", "The policy is invalid: "+format+".", args...)
}

// oneOrMany is a policy element that is a list or a single value.
type oneOrMany[T any] []T

func (l *oneOrMany[T]) UnmarshalJSON(data []byte) error {
	if data[0] == '[' {
		return json.Unmarshal(data, (*[]T)(l))
	}
	*l = make([]T, 1)
	return json.Unmarshal(data, &(*l)[0])
}

// grantees is the Principal of a statement.
type grantees struct{ AWS oneOrMany[string] }

func (g *grantees) UnmarshalJSON(data []byte) error {
	if data[0] == '"' {
		return g.AWS.UnmarshalJSON(data)
	}
	type plain grantees
	return json.Unmarshal(data, (*plain)(g))
}

// statement has the elements that S3 restricts beyond the policy language.
type statement struct {
	Effect                string
	Principal             grantees
	Resource, NotResource oneOrMany[string]
	Condition             map[string]any
}

// parsePolicy validates the policy of a bucket, and returns its statements.
func parsePolicy(data []byte, bucket string) ([]statement, error) {
	if !utf8.Valid(data) {
		return nil, malformedPolicy("it is not UTF-8")
	}
	if _, err := policy.ParseResource(string(data)); err != nil {
		return nil, malformedPolicy("%v", err)
	}
	var document struct{ Statement oneOrMany[statement] }
	if err := json.Unmarshal(data, &document); err != nil {
		return nil, malformedPolicy("it must be JSON, and its principals and resources must be strings")
	}
	for _, s := range document.Statement {
		resources := slices.Concat(s.Resource, s.NotResource)
		if len(resources) == 0 {
			return nil, malformedPolicy("a statement has no Resource")
		}
		for _, resource := range resources {
			if name, _, _ := strings.Cut(resource, "/"); strings.TrimSuffix(name, "*") != arn(bucket, "") {
				return nil, malformedPolicy("the resource %.200q is neither %s nor an object in it", resource, arn(bucket, ""))
			}
		}
	}
	return document.Statement, nil
}

// checkGrants rejects a statement that the public access block forbids, or that could not take effect
// because only a bucket's own account can open it.
func (c *call) checkGrants(s statement) error {
	if s.Effect != "Allow" {
		return nil
	}
	blocked := strings.Contains(c.bucket.Settings[bucketclaim.PublicAccessBlock], "<BlockPublicPolicy>true<")
	for _, grantee := range s.Principal.AWS {
		public := grantee == "*" && len(s.Condition) == 0
		foreign := grantee != "*" && !slices.Contains(strings.Split(grantee, ":"), c.bucket.Account)
		switch {
		case public && blocked:
			return fail(http.StatusForbidden, "AccessDenied", "The policy is public, which the bucket's BlockPublicPolicy setting forbids.")
		case (public || foreign) && c.Buckets.Env.Strict:
			return notImplemented("a bucket policy that allows %.200q: only account %s can use the bucket, so let others assume one of its roles", grantee, c.bucket.Account)
		}
	}
	return nil
}

func (c *call) putPolicy() error {
	data, err := c.readSmall(maxPolicy)
	if err != nil {
		return err
	}
	statements, err := parsePolicy(data, c.bucket.Name)
	for _, s := range statements {
		err = cmp.Or(err, c.checkGrants(s))
	}
	if err != nil {
		return err
	}
	return c.changePolicy(func(s bucketclaim.Settings) { s[bucketclaim.AccessPolicy] = string(data) })
}

// changePolicy returns once the nodes enforce the change. It waits even if the policy stays the same,
// because the call may be a retry.
func (c *call) changePolicy(change func(bucketclaim.Settings)) error {
	err := c.configure(change)
	if err == nil {
		c.awaitPolicy()
	}
	return err
}

func (c *call) awaitPolicy() {
	if env := c.Buckets.Env; env.Strict {
		fanout.AwaitPolicies(c.ctx, env.Broker)
	}
}

func (c *call) getPolicy() error {
	return c.replySetting(bucketclaim.AccessPolicy, "application/json", "NoSuchBucketPolicy")
}

func (c *call) deletePolicy() error {
	return c.changePolicy(func(s bucketclaim.Settings) { delete(s, bucketclaim.AccessPolicy) })
}

// putACL accepts only what getACL reports, so it stores nothing. servedValues limits the canned ACLs.
func (c *call) putACL() error {
	if c.header.Get("X-Amz-Acl") != "" && c.HTTP.ContentLength == 0 {
		return nil
	}
	var request struct {
		XMLName xml.Name `xml:"AccessControlPolicy"`
		Owner   string   `xml:"Owner>ID"`
		Grants  []struct {
			Grantee    string `xml:"Grantee>ID"`
			Permission string
		} `xml:"AccessControlList>Grant"`
	}
	if err := c.readXML(&request); err != nil {
		return err
	}
	owner, grants := c.bucket.Account, request.Grants
	if cmp.Or(request.Owner, owner) != owner || len(grants) != 1 || grants[0].Grantee != owner || grants[0].Permission != "FULL_CONTROL" {
		return notImplemented("an ACL other than FULL_CONTROL for the bucket's owner, %s; use a policy", owner)
	}
	return nil
}

// onObject returns a handler that calls serve if the request's object exists.
func onObject(versionAction string, serve func(*call) error) func(*call) error {
	return func(c *call) error {
		ref, err := c.object(versionAction)
		if err != nil {
			return err
		}
		o, err := c.bucket.Open(c.ctx, ref, backend.Hint{})
		if err != nil {
			return err
		}
		o.Close()
		return serve(c)
	}
}

func (c *call) getACL() error {
	grantee := account("Grantee", c.bucket.Account)
	grantee.attributes = `xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:type="CanonicalUser"`
	return c.reply(group("AccessControlPolicy", account("Owner", c.bucket.Account),
		group("AccessControlList", group("Grant", grantee, text("Permission", "FULL_CONTROL")))))
}
