package app

import (
	"regexp"
	"strings"

	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/delivery/processing"
	"github.com/runnel-io/runnel/stream"
)

// Kind is the type of a Resource.
type Kind string

// The kinds of resources.
const (
	Stream   Kind = "stream"
	Delivery Kind = "delivery"
	Function Kind = "function"
)

// Resource is a source, a destination or a pre-processor. It need not exist.
type Resource struct {
	Kind Kind   `json:"kind"`
	ARN  string `json:"arn"` // as the user wrote it
	Role string `json:"role,omitempty"`
}

type arnForm struct {
	service, prefix, noun string
	pattern               *regexp.Regexp // its groups are the region, the account and the name
}

func newARNForm(service, prefix, noun, name string) arnForm {
	return arnForm{service, prefix, noun, regexp.MustCompile(`^arn:[a-z-]{1,32}:` + service + `:([a-z0-9-]{1,32}):(\d{12}):` + prefix + `(` + name + `)$`)}
}

var arnForms = map[Kind]arnForm{
	Stream:   newARNForm("kinesis", "stream/", "stream", `[\w.-]{1,128}`),
	Delivery: newARNForm("firehose", "deliverystream/", "delivery stream", `[\w.-]{1,64}`),
	Function: newARNForm("lambda", "function:", "function", `[\w-]{1,64}(?::[\w$-]{1,128})?`),
}

// NewResource returns the resource with a plain name in a realm.
func NewResource(kind Kind, of stream.Realm, name string) Resource {
	form := arnForms[kind]
	return Resource{Kind: kind, ARN: awsarn.New(form.service, of, form.prefix+name)}
}

// Split returns the realm and the plain name, which for a function may end in ":QUALIFIER". The name
// is empty if the ARN is not one of r.Kind.
func (r Resource) Split() (of stream.Realm, name string) {
	if form, ok := arnForms[r.Kind]; ok {
		if m := form.pattern.FindStringSubmatch(r.ARN); m != nil {
			return stream.Realm{Region: m[1], Account: m[2]}, m[3]
		}
	}
	return stream.Realm{}, ""
}

// Check returns an error unless the ARN is one of r.Kind.
func (r Resource) Check() error {
	if _, name := r.Split(); name == "" {
		example := NewResource(r.Kind, stream.Realm{Account: "ACCOUNT", Region: "REGION"}, "NAME")
		return stream.Errorf(stream.CodeInvalidArgument, "%.300q is not the ARN of a %s, which has the form %s.", r.ARN, arnForms[r.Kind].noun, example.ARN)
	}
	return nil
}

// FullName returns the broker's name for a stream or delivery stream. home is the cluster's realm.
func (r Resource) FullName(home stream.Realm) string { return home.Full(r.Split()) }

// Function returns the function that r names.
func (r Resource) Function() processing.Function {
	_, name := r.Split()
	name, qualifier, _ := strings.Cut(name, ":")
	return processing.Function{ARN: r.ARN, Name: name, Qualifier: qualifier}
}

// Object is an object in a bucket. It need not exist.
type Object struct {
	BucketARN string `json:"bucketArn"`
	Key       string `json:"key"`
	Role      string `json:"role,omitempty"`
}

var bucketARN = regexp.MustCompile(`^arn:[a-z-]{1,32}:s3:::([\w.-]{1,255})$`)

// Bucket returns the name of the bucket, or "" if BucketARN is not the ARN of one.
func (o Object) Bucket() string {
	if m := bucketARN.FindStringSubmatch(o.BucketARN); m != nil {
		return m[1]
	}
	return ""
}
