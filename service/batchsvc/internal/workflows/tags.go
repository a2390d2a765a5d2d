package workflows

import (
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/glue"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/internal/aws/tags"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/stream"
)

var tagRules = tags.Rules{Check: tags.NoControlCharacters}

// readTags returns the tags of a request that creates a resource.
func readTags(r *awsapi.Request, kind string) (map[string]string, error) {
	if r.Len("Tags") == 0 {
		return nil, nil
	}
	if err := r.Authorize("glue:TagResource", arn(r.Caller.Realm, kind, r.Text("Name"))); err != nil {
		return nil, err
	}
	return tagRules.Apply(nil, shapes.TextMap(r.Get("Tags")), nil)
}

// WorkflowTags lets Glue's tag operations reach workflows.
func (s *Service) WorkflowTags() glue.Taggable {
	return glue.Taggable{Tag: s.workflows.Tag, Tags: func(ctx context.Context, of stream.Realm, name string) (map[string]string, error) {
		w, err := s.workflows.Get(ctx, of, name)
		if err != nil {
			return nil, err
		}
		return w.Tags, nil
	}}
}

// TriggerTags lets Glue's tag operations reach triggers.
func (s *Service) TriggerTags() glue.Taggable {
	return glue.Taggable{Tag: s.tagTrigger, Tags: func(ctx context.Context, of stream.Realm, name string) (map[string]string, error) {
		t, err := s.loadTrigger(ctx, of, name)
		if err != nil {
			return nil, err
		}
		return t.Tags, nil
	}}
}

func (s *Service) tagTrigger(ctx context.Context, of stream.Realm, name string, set map[string]string, remove []string) error {
	return s.changeTrigger(ctx, of, name, func(_ *workflow, t *trigger, _ *kv.Txn) (err error) {
		t.Tags, err = tagRules.Apply(t.Tags, set, remove)
		return err
	})
}
