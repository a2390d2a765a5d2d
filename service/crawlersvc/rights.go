package crawlersvc

import (
	"strings"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/internal/aws/principal"
	"github.com/runnel-io/runnel/internal/lake/crawler"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/internal/rolebind"
	"github.com/runnel-io/runnel/stream"
)

const servicePrincipal = "glue.amazonaws.com"

// roleARN accepts the name or the ARN of a role, as Glue does.
func roleARN(account, role string) string {
	if role == "" || awsarn.Is(role) {
		return role
	}
	return awsarn.New("iam", stream.Realm{Account: account}, "role/"+strings.TrimPrefix(role, "/"))
}

func roleChange(c *crawler.Crawler, next *crawler.Definition) rolebind.Change {
	change := rolebind.Change{
		Service: servicePrincipal, SourceARN: crawler.ID{Realm: c.ID().Realm, Name: next.Name}.ARN(),
		Named: []string{roleARN(c.Account, next.Role)},
	}
	if c.Version > 0 {
		change.WasNamed, change.WasBound = []string{roleARN(c.Account, c.Role)}, c.Roles
	}
	return change
}

// rightsOf authorizes a crawl as the crawler's role or, if that is not bound, as its owner.
func rightsOf(env *service.Env, guard *auth.Guard, c *crawler.Crawler) func(action, resource string) error {
	if len(c.Roles) > 0 {
		actor := rolebind.Actor{Env: env, Realm: c.ID().Realm, Service: servicePrincipal, SourceARN: c.ID().ARN(), Bound: c.Roles}
		role := roleARN(c.Account, c.Role)
		return func(action, resource string) error {
			return actor.Check(rolebind.Right{Role: role, Resource: resource, Actions: []string{action}})
		}
	}
	caller := principal.Principal(c.Owner).Caller(c.ID().Realm).AsOwner()
	return func(action, resource string) error {
		err := guard.Authorize(&caller, action, resource)
		if principal.IsKeyError(err) {
			return stream.Errorf(stream.CodeAccessDenied, "The crawler has no valid access key. Call UpdateCrawler to run it with yours.")
		}
		return err
	}
}
