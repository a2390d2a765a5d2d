package resourcetypes_test

import (
	"cmp"
	"fmt"
	"html"
	"net/http"
	"path"
	"strings"
	"sync"
)

// endpoint is just enough of SQS and SNS for the life cycle of their resources. Like the real services, it
// belongs to another account than the stack.
type endpoint struct {
	mu            sync.Mutex
	resources     map[string]*remote // by name
	subscriptions int
}

type remote struct{ attributes, tags, subscriptions map[string]string }

const topicPrefix = "arn:aws:sns:eu-west-1:123456789012:"

func (e *endpoint) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	e.mu.Lock()
	defer e.mu.Unlock()
	get, action := r.FormValue, r.FormValue("Action")
	name := path.Base(cmp.Or(get("QueueName"), get("QueueUrl"), get("Name"), get("TopicArn"), get("ResourceArn"), get("SubscriptionArn")))
	name, _, _ = strings.Cut(strings.TrimPrefix(name, topicPrefix), ":")
	if strings.HasPrefix(action, "Create") && e.resources[name] == nil {
		e.resources[name] = &remote{map[string]string{"QueueArn": "arn:aws:sqs:eu-west-1:123456789012:" + name}, map[string]string{}, map[string]string{}}
	}
	found, result := e.resources[name], ""
	if found == nil && action != "ListTopics" {
		http.Error(w, "<ErrorResponse><Error><Code>NotFound</Code></Error></ErrorResponse>", http.StatusNotFound)
		return
	}
	for key := range r.Form {
		switch stem := strings.TrimSuffix(key, path.Ext(key)); {
		case strings.HasPrefix(key, "TagKey"):
			delete(found.tags, get(key))
		case path.Ext(key) == ".Key":
			found.tags[get(key)] = get(stem + ".Value")
		case path.Ext(key) == ".Name", path.Ext(key) == ".key", key == "AttributeName":
			found.attributes[get(key)] = get(stem+".Value") + get(stem+".value") + get("AttributeValue")
		}
	}
	list := func(format string, pairs map[string]string) (text string) {
		for key, value := range pairs {
			text += fmt.Sprintf(format, key, html.EscapeString(value))
		}
		return text
	}
	switch action {
	case "DeleteQueue", "DeleteTopic":
		delete(e.resources, name)
	case "GetQueueUrl":
		result = "<QueueUrl>http://" + r.Host + "/123456789012/" + name + "</QueueUrl>"
	case "GetQueueAttributes":
		result = list("<Attribute><Name>%s</Name><Value>%s</Value></Attribute>", found.attributes)
	case "ListQueueTags":
		result = list("<Tag><Key>%s</Key><Value>%s</Value></Tag>", found.tags)
	case "ListTopics":
		for name := range e.resources {
			result += "<member><TopicArn>" + topicPrefix + name + "</TopicArn></member>"
		}
		result = "<Topics>" + result + "</Topics>"
	case "GetTopicAttributes":
		result = "<Attributes>" + list("<entry><key>%s</key><value>%s</value></entry>", found.attributes) + "</Attributes>"
	case "ListTagsForResource":
		result = "<Tags>" + list("<member><Key>%s</Key><Value>%s</Value></member>", found.tags) + "</Tags>"
	case "Subscribe":
		e.subscriptions++
		found.subscriptions[fmt.Sprint(get("TopicArn"), ":", e.subscriptions)] = get("Endpoint")
	case "Unsubscribe":
		delete(found.subscriptions, get("SubscriptionArn"))
	case "ListSubscriptionsByTopic":
		const member = "<member><SubscriptionArn>%s</SubscriptionArn><Protocol>lambda</Protocol><Endpoint>%s</Endpoint></member>"
		result = "<Subscriptions>" + list(member, found.subscriptions) + "</Subscriptions>"
	}
	fmt.Fprintf(w, "<%[1]sResponse><%[1]sResult>%[2]s</%[1]sResult></%[1]sResponse>", action, result)
}
