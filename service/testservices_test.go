package service_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/internal/override"
)

// miniature serves a little of several real AWS APIs, so that their SDKs can drive each protocol.
type miniature struct {
	objects sync.Map // bucket/key to []byte
}

func (*miniature) Overrides() override.SigningNames {
	return []string{"dynamodb", "lambda", "monitoring", "s3", "sts"}
}

func (m *miniature) Register(r *service.Registry) error {
	r.AWS(miniSTS())
	r.AWS(miniSNS())
	r.AWS(miniTables())
	r.AWS(miniTableStreams())
	r.AWS(miniLambda())
	r.AWS(m.s3())
	r.HTTP(
		awsapi.Operation{Name: "Home", Route: "GET /", Public: true, Serve: say("home")},
		awsapi.Operation{Name: "Page", Route: "GET /_mini/{Page}", Public: true, Serve: say("page")},
		awsapi.Operation{Name: "Endless", Action: "runnel:Secret", Route: "GET /_mini/endless", Resource: awsapi.WholeAccount, Serve: endless},
		awsapi.Operation{Name: "Secret", Route: "GET /_mini/secret", Resource: awsapi.WholeAccount, Serve: say("the secret")},
	)
	r.GRPC(echoRules()).RegisterService(&echoDesc, nil)
	return nil
}

func (*miniature) Run(context.Context) error { return nil }

func say(text string) func(context.Context, http.ResponseWriter, *awsapi.Request) error {
	return func(_ context.Context, w http.ResponseWriter, _ *awsapi.Request) error {
		_, err := io.WriteString(w, text)
		return err
	}
}

// endless writes until that fails. Like io.Copy, it does not look at its context.
func endless(_ context.Context, w http.ResponseWriter, _ *awsapi.Request) error {
	for ; ; time.Sleep(10 * time.Millisecond) {
		if _, err := w.Write(make([]byte, 8<<10)); err != nil {
			return err
		}
	}
}

var text = &shape.Shape{Kind: shape.String}

func structure(members ...shape.Member) *shape.Shape {
	return &shape.Shape{Kind: shape.Structure, Members: members}
}

func member(name string, s *shape.Shape) shape.Member { return shape.Member{Name: name, Shape: s} }

func mapOf(s *shape.Shape) *shape.Shape { return &shape.Shape{Kind: shape.Map, Key: text, Element: s} }

// named returns an access rule for the resource that a member names.
func named(service, kind, member string) func(*awsapi.Request) (string, error) {
	return func(r *awsapi.Request) (string, error) {
		return fmt.Sprintf("arn:aws:%s:%s:%s:%s%s", service, r.Caller.Region, r.Caller.Account, kind, r.Text(member)), nil
	}
}

func miniSTS() awsapi.Service {
	return awsapi.Service{
		Protocol: awsapi.Query, SigningName: "sts", Version: "2011-06-15", Namespace: "https://sts.amazonaws.com/doc/2011-06-15/", Unsigned: true,
		Operations: []awsapi.Operation{{
			Name: "GetCallerIdentity", Input: structure(), Resource: awsapi.WholeAccount,
			Handle: func(_ context.Context, r *awsapi.Request) (shape.Reply, error) {
				arn := r.Caller.ARN()
				return func(o shape.Out) { o.Text("Arn", arn) }, nil
			},
		}},
	}
}

// miniSNS has a list of structures and a map in a request, and a map in a response.
func miniSNS() awsapi.Service {
	var topics sync.Map
	tag := structure(member("Key", &shape.Shape{Kind: shape.String, Bounds: shape.Between(1, 8)}), member("Value", text))
	return awsapi.Service{
		Protocol: awsapi.Query, SigningName: "sns", Version: "2010-03-31", Namespace: "http://sns.amazonaws.com/doc/2010-03-31/",
		Operations: []awsapi.Operation{{
			Name:     "CreateTopic",
			Input:    structure(member("Name", text), member("Attributes", mapOf(text)), member("Tags", &shape.Shape{Kind: shape.List, Element: tag})),
			Resource: named("sns", "", "Name"),
			Handle: func(_ context.Context, r *awsapi.Request) (shape.Reply, error) {
				name, all := r.Text("Name"), []string(nil) // keys and values in turn
				for _, v := range r.Get("Attributes").Items {
					all = append(all, string(v.Bytes))
				}
				for i, tag := range r.List("Tags") {
					all = append(all, fmt.Sprint("tag ", i), tag.Text("Key")+"="+tag.Text("Value"))
				}
				topics.Store(name, all)
				return func(o shape.Out) { o.Text("TopicArn", name) }, nil
			},
		}, {
			Name: "GetTopicAttributes", Input: structure(member("TopicArn", text)), Resource: named("sns", "", "TopicArn"),
			Handle: func(_ context.Context, r *awsapi.Request) (shape.Reply, error) {
				found, ok := topics.Load(r.Text("TopicArn"))
				if !ok {
					return nil, &awsapi.Error{Code: "NotFound", Message: "no <such> topic", Status: http.StatusNotFound}
				}
				return func(o shape.Out) {
					o.Struct("Attributes", func(o shape.Out) {
						for all := found.([]string); len(all) > 0; all = all[2:] {
							o.Key(all[0])
							o.Encoder.Text(all[1])
						}
					})
				}, nil
			},
		}},
	}
}

// miniTables responds to PutItem with the item, whose shape is recursive.
func miniTables() awsapi.Service {
	attribute := structure()
	attribute.Members = []shape.Member{
		member("S", &shape.Shape{Kind: shape.String, Bounds: shape.Between(0, 8)}), member("M", mapOf(attribute)),
		member("L", &shape.Shape{Kind: shape.List, Element: attribute}),
	}
	return awsapi.Service{
		Protocol: awsapi.JSON10, SigningName: "dynamodb", Target: "DynamoDB_20120810", Namespace: "com.amazonaws.dynamodb.v20120810",
		Operations: []awsapi.Operation{{
			Name: "PutItem", Input: structure(member("TableName", text), member("Item", mapOf(attribute))),
			Resource: named("dynamodb", "table/", "TableName"), Unaudited: true,
			Handle: func(_ context.Context, r *awsapi.Request) (shape.Reply, error) {
				if r.Text("TableName") == "open-missing" {
					return nil, &awsapi.Error{Code: awsapi.CodeResourceNotFound, Message: "no such table"}
				}
				return func(o shape.Out) { o.Struct("Attributes", attributes(r.Get("Item"))) }, nil
			},
		}},
	}
}

func attributes(item shape.Value) shape.Reply {
	return func(o shape.Out) {
		for all := item.Items; len(all) > 0; all = all[2:] {
			o.Key(string(all[0].Bytes))
			o.Item(attributeValue(all[1]))
		}
	}
}

func attributeValue(v shape.Value) shape.Reply {
	return func(o shape.Out) {
		switch s, m, l := v.Items[0], v.Items[1], v.Items[2]; {
		case s.Set:
			o.Text("S", string(s.Bytes))
		case m.Set:
			o.Struct("M", attributes(m))
		default:
			o.List("L", func(o shape.Out) {
				for _, element := range l.Items {
					o.Item(attributeValue(element))
				}
			})
		}
	}
}

// miniTableStreams shares its signing name with miniTables, and the name of its operation with Kinesis.
func miniTableStreams() awsapi.Service {
	return awsapi.Service{
		Protocol: awsapi.JSON10, SigningName: "dynamodb", Target: "DynamoDBStreams_20120810", Namespace: "com.amazonaws.dynamodb.v20120810",
		Operations: []awsapi.Operation{{
			Name: "ListStreams", Input: structure(member("TableName", text)), Resource: named("dynamodb", "table/", "TableName"),
			Handle: func(_ context.Context, r *awsapi.Request) (shape.Reply, error) {
				return func(o shape.Out) {
					o.List("Streams", func(o shape.Out) { o.Item(func(o shape.Out) { o.Text("TableName", r.Text("TableName")) }) })
				}, nil
			},
		}},
	}
}

// miniLambda's requests have no X-Amz-Content-Sha256, so their signatures need the whole body.
func miniLambda() awsapi.Service {
	function := func(r *awsapi.Request) (string, error) {
		name := r.HTTP.PathValue("Name")
		return "arn:aws:lambda:us-east-1:000000000000:function:" + name[strings.LastIndex(name, ":")+1:], nil
	}
	return awsapi.Service{Protocol: awsapi.RESTJSON, SigningName: "lambda", Operations: []awsapi.Operation{{
		Name: "Invoke", Action: "lambda:InvokeFunction", Route: "POST /2015-03-31/functions/{Name}/invocations", Resource: function, StreamBody: true,
		Serve: func(_ context.Context, w http.ResponseWriter, r *awsapi.Request) error {
			payload, err := io.ReadAll(r.HTTP.Body)
			if err == nil {
				_, err = fmt.Fprintf(w, "%s(%s)", r.HTTP.PathValue("Name"), payload)
			}
			return err
		},
	}, {
		Name: "UpdateFunctionConfiguration", Route: "PUT /2015-03-31/functions/{Name}/configuration", Resource: function,
		Input: structure(member("Timeout", &shape.Shape{Kind: shape.Integer, Bounds: shape.Between(1, 900)})),
		Handle: func(_ context.Context, r *awsapi.Request) (shape.Reply, error) {
			return func(o shape.Out) { o.Int("Timeout", r.Int("Timeout", 3)) }, nil
		},
	}, {
		Name: "DeleteFunction", Route: "DELETE /2015-03-31/functions/{Name}", Resource: function,
		Handle: func(context.Context, *awsapi.Request) (shape.Reply, error) {
			return nil, &awsapi.Error{Code: awsapi.CodeResourceNotFound, Message: "no such function"}
		},
	}}}
}

func (m *miniature) s3() awsapi.Service {
	name := func(r *awsapi.Request) string { return r.HTTP.PathValue("Bucket") + "/" + r.HTTP.PathValue("Key") }
	object := func(r *awsapi.Request) (string, error) { return "arn:aws:s3:::" + name(r), nil }
	get := func(_ context.Context, w http.ResponseWriter, r *awsapi.Request) error {
		content, ok := m.objects.Load(name(r))
		if !ok {
			return &awsapi.Error{Code: "NoSuchKey", Message: "no <such> key", Status: http.StatusNotFound}
		}
		_, err := w.Write(content.([]byte))
		return err
	}
	return awsapi.Service{Protocol: awsapi.RESTXML, SigningName: "s3", Unsigned: true, Operations: []awsapi.Operation{
		{Name: "GetObject", Route: "GET /{Bucket}/{Key+}", Resource: object, Serve: get},
		{Name: "HeadObject", Route: "HEAD /{Bucket}/{Key+}", Action: "s3:GetObject", Resource: object, Serve: get},
		{Name: "ListBuckets", Route: "GET /", Resource: awsapi.WholeAccount, Serve: say("<ListAllMyBucketsResult><Prefix>s3</Prefix></ListAllMyBucketsResult>")},
		{
			Name: "PutObject", Route: "PUT /{Bucket}/{Key+}", Resource: object, StreamBody: true,
			Serve: func(_ context.Context, w http.ResponseWriter, r *awsapi.Request) error {
				content, err := io.ReadAll(r.HTTP.Body)
				if err == nil {
					m.objects.Store(name(r), content)
					w.Header().Set("ETag", "trailer "+r.HTTP.Trailer.Get("X-Amz-Checksum-Crc32"))
				}
				return err
			},
		},
		{
			Name: "GetBroken", Route: "GET /{Bucket}/broken", Resource: object,
			Serve: func(_ context.Context, w http.ResponseWriter, _ *awsapi.Request) error {
				_, _ = w.Write(bytes.Repeat([]byte("x"), 64<<10))
				return errors.New("the disk failed")
			},
		},
	}}
}
