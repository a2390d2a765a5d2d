package auth

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/auth/deny"
	"github.com/runnel-io/runnel/stream"
)

// queueBook is a book in which every queue reads the stream orders.
type queueBook struct{ *book }

func (queueBook) QueueStream(string) string { return orders }

func asAnn(b *book, policies ...string) deny.Authorize {
	b.keys["ANN"] = Key{Policies: policies}
	g := guard(Strict, queueBook{b})
	c := &Caller{Realm: stream.Realm{Account: "000000000000", Region: "us-east-1"}, AccessKeyID: "ANN", User: "ann"}
	return func(action, resource string) error { return g.Authorize(c, action, resource) }
}

func TestReachOfDeny(t *testing.T) {
	const (
		glue    = "arn:aws:glue:us-east-1:000000000000:"
		table   = "arn:aws:dynamodb:us-east-1:000000000000:table/"
		queue   = "arn:aws:kinesis:us-east-1:000000000000:queue/jobs"
		lambda  = "arn:aws:lambda:us-east-1:000000000000:function:"
		secret  = "arn:aws:secretsmanager:us-east-1:000000000000:secret:"
		read    = "secretsmanager:GetSecretValue"
		receive = "kinesis:ReceiveQueueRecords"
		dated   = "arn:aws:s3:::lake/" + deny.AnyDigit + deny.AnyDigit + "/x"
	)
	on := func(resource string) string { return `"Action":"*","Resource":"` + resource + `"` }
	except := func(resource string) string { return `"Action":"*","NotResource":"` + resource + `"` }
	for _, c := range []struct {
		statement, action, resource string
		denied                      bool
	}{
		{on(glue + "database/a"), "glue:GetTable", glue + "table/a/t", true},
		{on(glue + "database/a"), "glue:GetTable", glue + "table/ab/t", false},
		{on(glue + "database/a/b"), "glue:GetTable", glue + "table/a/b/t", true},
		{on(glue + "database/a"), "glue:UpdateTable", glue + "table/" + deny.AnyText + "/" + deny.AnyText, true},
		{on("arn:aws:glue:*:*:crawler/c"), "glue:UpdateTable", glue + "table/" + deny.AnyText + "/" + deny.AnyText, false},
		{on("arn:aws:s3:::lake/a:b/*"), "s3:PutObject", "arn:aws:s3:::lake/" + deny.AnyText + "/x", true},
		{on(glue + "catalog"), "glue:GetTable", glue + "table/a/t", true},
		{on(glue + "catalog"), "glue:GetDatabase", glue + "database/a", true},
		{on(glue + "catalog"), "glue:GetSchema", glue + "schema/r/s", false},
		{on(glue + "registry/r"), "glue:GetSchema", glue + "schema/r/s", true},
		{except(glue + "table/*"), "glue:GetTable", glue + "table/a/t", true}, // as in AWS
		{`"Action":"glue:DeleteTable","Resource":"` + glue + `database/a"`, "glue:BatchDeleteTable", glue + "table/a/t", true},
		{`"Action":"glue:DeleteTable","Resource":"` + glue + `database/a"`, "glue:GetTable", glue + "table/a/t", false},
		{`"NotAction":"glue:BatchGetPartition","Resource":"*"`, "glue:BatchGetPartition", glue + "table/a/t", false},

		{on(secret + "db-AbCd3f"), read, secret + "db", true},
		{on(secret + "db-AbCd3f"), read, secret + "db-Other1", true},
		{on(secret + "db"), read, secret + "db-AbCd3f", true},
		{on(secret + "db-admin-*"), read, secret + "db", false},
		{except(secret + "db-??????"), read, secret + "db-AbCd3f", false},
		{except(secret + "db-??????"), read, secret + "hr-AbCd3f", true},

		{on(table + "t"), "dynamodb:Query", table + "t/index/i", true},
		{on(table + "index"), "dynamodb:Query", table + "index/index/i", true},
		{except(table + "t/index/i"), "dynamodb:Query", table + "t/index/i", false},
		{on(lambda + "f"), "lambda:InvokeFunction", lambda + "f:$LATEST", true},
		{on(lambda + "f"), "lambda:InvokeFunction", lambda + "g:f", false},

		{on(orders), "kinesis:SubscribeToShard", orders + "/consumer/c:1", true},
		{on(orders), receive, queue, true},
		{on(orders), "kinesis:ReceiveDeadLetterQueueRecords", queue, true},
		{on(orders), "kinesis:AcknowledgeQueueRecords", queue, false},
		{except(queue), receive, queue, false},
		{`"NotAction":"kinesis:*Queue*","Resource":"*"`, receive, queue, false},
		{`"Action":"kinesis:GetRecords","NotResource":"` + orders + `2"`, receive, queue, true},

		{on("*") + `,"Condition":{"StringNotEquals":{"aws:RequestedRegion":"us-east-1"}}`, "kinesis:PutRecord", orders, false},
		{on("*") + `,"Condition":{"StringNotEquals":{"aws:RequestedRegion":"us-east-1"}}`, "kinesis:PutRecord", strings.Replace(orders, "us-east", "eu-west", 1), true},

		{on("arn:aws:s3:::lake/27/*"), "s3:PutObject", dated, true},
		{on("arn:aws:s3:::lake/hr/*"), "s3:PutObject", dated, false},
		{except("arn:aws:s3:::lake/*"), "s3:PutObject", dated, false},
		{except("arn:aws:s3:::lake/27/*"), "s3:PutObject", dated, true},
	} {
		denial := `{"Statement":{"Effect":"Deny",` + c.statement + `}}`
		for _, err := range []error{
			asAnn(newBook(), everything, denial)(c.action, c.resource),
			deny.Check(asAnn(newBook(), denial), c.resource, c.action), // without any Allow
		} {
			if (err != nil) != c.denied || c.denied && !strings.Contains(err.Error(), "with an explicit deny") {
				t.Errorf("Deny %s, %s on %q: got %v", c.statement, c.action, c.resource, err)
			}
		}
	}
}

func TestStreamPolicyCoversItsQueuesAndConsumers(t *testing.T) {
	b := newBook()
	b.policies[orders] = `{"Statement":{"Effect":"Deny","Principal":{"AWS":"arn:aws:iam::000000000000:user/ann"},"Action":"kinesis:*","Resource":"` + orders + `"}}`
	for action, resource := range map[string]string{
		"kinesis:ReceiveQueueRecords": "arn:aws:kinesis:us-east-1:000000000000:queue/jobs", "kinesis:SubscribeToShard": orders + "/consumer/c:1",
	} {
		if err := asAnn(b, everything)(action, resource); !errors.Is(err, errDeniedByResource) {
			t.Errorf("%s: got %v", action, err)
		}
	}
}

func TestDenyCheckFailsIfTheNodeCannotDecide(t *testing.T) {
	b := newBook()
	authorize := asAnn(b, everything)
	b.age = time.Hour
	if _, err := deny.Filter(authorize, []string{orders}, func(s *string) string { return *s }, "kinesis:GetRecords"); stream.CodeOf(err) != stream.CodeUnavailable {
		t.Errorf("with stale keys: got %v", err)
	}
	b.age = 0
	delete(b.keys, "ANN")
	if deny.Check(authorize, orders, "kinesis:GetRecords") == nil {
		t.Error("a deleted key passed")
	}
}

// Puts and reads of streams must not pay for the relations between other resources.
func TestAllocationsOfAuthorizingAStream(t *testing.T) {
	authorize := asAnn(newBook(), everything, `{"Statement":{"Effect":"Deny","Action":"s3:*","Resource":"*"}}`)
	if n := testing.AllocsPerRun(100, func() { _ = authorize("kinesis:PutRecord", orders) }); n > 2 {
		t.Errorf("%v allocations; want only the request and the caller's ARN", n)
	}
}
