package workflows

import (
	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/auth/deny"
	"github.com/runnel-io/runnel/internal/aws/principal"
	"github.com/runnel-io/runnel/stream"
)

var (
	startActions = map[string]string{kindJob: "glue:StartJobRun", kindCrawler: "glue:StartCrawler"}
	stopActions  = map[string]string{kindJob: "glue:BatchStopJobRun", kindCrawler: "glue:StopCrawler"}
)

// ownerOf stores no caller outside strict mode, because anyone could name a key whose rights the trigger
// would get when the cluster becomes strict.
func (s *Service) ownerOf(r *awsapi.Request) principal.Principal {
	if !s.env.Strict {
		return principal.Principal{}
	}
	return principal.Of(&r.Caller)
}

// authorizeOwner checks the current rights of a trigger's owner before a step starts.
func (s *Service) authorizeOwner(of stream.Realm, t *trigger, target node) error {
	err := s.env.Guard.Authorize(t.Owner.Caller(of), startActions[target.Kind], arn(of, target.Kind, target.Name))
	if principal.IsKeyError(err) {
		return stream.Errorf(stream.CodeAccessDenied, "The trigger has no valid access key. Call UpdateTrigger to run it with yours.")
	}
	return err
}

// authorizeFrom checks that the caller may start the given nodes and all that can follow them. Otherwise
// the caller could use the rights of the later triggers' owners.
func authorizeFrom(r *awsapi.Request, g graph, first ...node) error {
	reached := g.downstream(first...)
	for _, n := range first {
		reached[n] = n
	}
	nodes, _ := g.edges()
	for _, n := range nodes {
		if _, follows := reached[n]; follows && n.Kind != kindTrigger {
			if err := r.Authorize(startActions[n.Kind], arn(r.Caller.Realm, n.Kind, n.Name)); err != nil {
				return err
			}
		}
	}
	return nil
}

// authorizeTrigger checks that the caller may do what a trigger does.
func authorizeTrigger(r *awsapi.Request, w *workflow, t *trigger) error {
	if w.Name != "" && t.Type != conditional {
		if err := r.Authorize("glue:StartWorkflowRun", arn(r.Caller.Realm, kindWorkflow, w.Name)); err != nil {
			return err
		}
	}
	return authorizeFrom(r, w.Triggers, t.node())
}

// authorizeEdit applies a Deny of changes to a workflow to the changes of its triggers.
func authorizeEdit(r *awsapi.Request, w *workflow) error {
	if w.Name == "" {
		return nil
	}
	return deny.Check(r.Authorize, arn(r.Caller.Realm, kindWorkflow, w.Name), "glue:UpdateWorkflow")
}

// authorizeStop applies a Deny of stopping a job or a crawler to the run that has started it.
func authorizeStop(r *awsapi.Request, of *run) error {
	for n, s := range of.Triggers.steps {
		if err := deny.Check(r.Authorize, arn(of.Realm, n.Kind, n.Name), stopActions[n.Kind]); err != nil && !s.State.Ended() {
			return err
		}
	}
	return nil
}

// visible reports whether no policy explicitly denies the caller one of the actions on a node.
func visible(r *awsapi.Request, n node, actions ...string) (bool, error) {
	err := deny.Check(r.Authorize, arn(r.Caller.Realm, n.Kind, n.Name), actions...)
	if stream.CodeOf(err) == stream.CodeAccessDenied {
		return false, nil
	}
	return err == nil, err
}
