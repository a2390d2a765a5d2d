package auth

import (
	"regexp"
	"strings"

	"github.com/runnel-io/runnel/auth/deny"
	"github.com/runnel-io/runnel/auth/policy"
)

// queueStreams is implemented by Keys that know queues.
type queueStreams interface {
	// QueueStream returns the ARN of a queue's stream, or "" if this node knows no such queue.
	QueueStream(arn string) string
}

// glueParents maps a kind of Glue resource to the start of its parent's path.
var glueParents = map[string]string{"table": "database/", "schema": "registry/"}

// glueSynonyms maps a Glue action to the plain action whose effect it has.
var glueSynonyms = map[string]string{
	"glue:BatchDeleteTable":     "glue:DeleteTable",
	"glue:GetTableVersion":      "glue:GetTable",
	"glue:GetTableVersions":     "glue:GetTable",
	"glue:BatchCreatePartition": "glue:CreatePartition",
	"glue:BatchGetPartition":    "glue:GetPartition",
	"glue:BatchUpdatePartition": "glue:UpdatePartition",
	"glue:BatchDeletePartition": "glue:DeletePartition",
	"glue:BatchGetCrawlers":     "glue:GetCrawler",
}

// secretSuffix is what Secrets Manager appends to a secret's name in its ARN.
var secretSuffix = regexp.MustCompile(`-[A-Za-z0-9]{6}$`)

// arnParts is an ARN, cut as in arn:aws:SERVICE:REGION:ACCOUNT:PATH. prefix is all but the path.
type arnParts struct{ prefix, service, region, path string }

// splitARN returns the zero value for what is not an ARN. It does not allocate.
func splitARN(arn string) arnParts {
	var fields [5]string
	rest, found := arn, false
	for i := range fields {
		if fields[i], rest, found = strings.Cut(rest, ":"); !found {
			return arnParts{}
		}
	}
	return arnParts{prefix: arn[:len(arn)-len(rest)], service: fields[2], region: fields[3], path: rest}
}

// findDeny looks for a Deny that applies to a request without naming exactly its action and resource.
// of is the policy of that resource, or nil. docs/operations/security.md lists the relations.
func (g *Guard) findDeny(identity []*policy.Policy, of *policy.Policy, request *policy.Request) error {
	r := *request
	arn := splitARN(r.Resource)
	// A gRPC call names another region in its resource only, and policies have seen the cluster's.
	elsewhere := arn.region != "" && arn.region != r.Region
	if elsewhere {
		r.Region = arn.region
	}
	if elsewhere || deny.IsSet(r.Resource) { // policy.Decide knows no placeholders
		if err := deniedBy(identity, of, r, nil); err != nil {
			return err
		}
	}
	switch arn.service {
	case "glue":
		return g.findCatalogDeny(identity, r, arn)
	case "secretsmanager":
		return g.findSecretDeny(identity, r)
	}
	if action, resource := g.implied(request, arn); resource != "" {
		return g.checkDeny(identity, r, action, resource, request)
	}
	return nil
}

// findCatalogDeny checks the ancestors of a Glue resource, as AWS does, and the synonym of the action.
func (g *Guard) findCatalogDeny(identity []*policy.Policy, r policy.Request, arn arnParts) error {
	kind, name, _ := strings.Cut(arn.path, "/")
	lineage := []string{r.Resource}
	if parent := glueParents[kind]; parent != "" {
		// A database's name may contain slashes, so each slash may be the one that ends it.
		for i := range len(name) {
			if name[i] == '/' {
				lineage = append(lineage, arn.prefix+parent+name[:i])
			}
		}
	}
	if kind == "table" || kind == "database" {
		lineage = append(lineage, arn.prefix+"catalog")
	}
	for _, ancestor := range lineage[1:] {
		if err := g.checkDeny(identity, r, r.Action, ancestor, nil); err != nil {
			return err
		}
	}
	if synonym := glueSynonyms[r.Action]; synonym != "" {
		for _, resource := range lineage {
			if err := g.checkDeny(identity, r, synonym, resource, &policy.Request{Action: r.Action, Resource: resource}); err != nil {
				return err
			}
		}
	}
	return nil
}

// findSecretDeny checks the other ARNs of a secret file, which is found with any suffix or none.
func (g *Guard) findSecretDeny(identity []*policy.Policy, r policy.Request) error {
	for _, file := range []string{r.Resource, secretSuffix.ReplaceAllString(r.Resource, "")} {
		for _, arn := range []string{file, file + "-" + strings.Repeat(deny.AnyAlnum, 6)} {
			if err := g.checkDeny(identity, r, r.Action, arn, &r); err != nil {
				return err
			}
		}
	}
	return nil
}

// implied returns the right whose data the request reaches under another name, if there is one.
func (g *Guard) implied(request *policy.Request, arn arnParts) (action, resource string) {
	action = request.Action
	separator := ""
	switch {
	case arn.service == "dynamodb":
		separator = "/index/"
	case arn.service == "lambda" && strings.HasPrefix(arn.path, "function:"):
		if name, _, qualified := strings.Cut(strings.TrimPrefix(arn.path, "function:"), ":"); qualified {
			return action, arn.prefix + "function:" + name
		}
	case action == "kinesis:SubscribeToShard":
		separator = "/consumer/"
	case action == "kinesis:ReceiveQueueRecords" || action == "kinesis:ReceiveDeadLetterQueueRecords":
		if queues, ok := g.cfg.Keys.(queueStreams); ok {
			return "kinesis:GetRecords", queues.QueueStream(request.Resource)
		}
	}
	// The first slash is skipped, because a table can be named "index" and a stream "consumer".
	kind, name, _ := strings.Cut(arn.path, "/")
	if parent, _, found := strings.Cut(name, separator); found && separator != "" {
		return action, arn.prefix + kind + "/" + parent
	}
	return "", ""
}

// checkDeny returns an error if r, with another action and resource, is denied. See policy.Policy.Denies for actual.
func (g *Guard) checkDeny(identity []*policy.Policy, r policy.Request, action, resource string, actual *policy.Request) error {
	r.Action, r.Resource = action, resource
	of, err := g.policyOf(&r)
	if err != nil {
		return err
	}
	return deniedBy(identity, of, r, actual)
}

// deniedBy returns an error if a policy of the caller, or that of the resource, denies r.
func deniedBy(identity []*policy.Policy, of *policy.Policy, r policy.Request, actual *policy.Request) error {
	for _, p := range identity {
		if p.Denies(&r, actual) {
			return denied(&r, errDeniedByIdentity)
		}
	}
	if of.Denies(&r, actual) {
		return denied(&r, errDeniedByResource)
	}
	return nil
}
