package stackfile

import (
	"context"
	"fmt"
	"strings"

	"github.com/google/uuid"

	"github.com/runnel-io/runnel/internal/config/appconfig"
	"github.com/runnel-io/runnel/service/stacksvc/internal/engine"
	"github.com/runnel-io/runnel/service/stacksvc/internal/plan"
	"github.com/runnel-io/runnel/service/stacksvc/internal/provider"
	"github.com/runnel-io/runnel/service/stacksvc/internal/resourcetypes"
	"github.com/runnel-io/runnel/service/stacksvc/internal/state"
	"github.com/runnel-io/runnel/service/stacksvc/internal/template"
	"github.com/runnel-io/runnel/stream"
)

// Report says what deploying a template would do.
type Report struct {
	Resources []Resource `json:"resources"`
	Warnings  []string   `json:"warnings"`
	Errors    []string   `json:"errors"`
}

// Resource is a line of a Report.
type Resource struct {
	LogicalID string `json:"logicalId"` // PARENT/ID in a nested stack
	Type      string `json:"type"`
	Result    string `json:"result"` // real, recorded, external, skipped or rejected
}

// Check needs no node. A parameter with neither a value nor a default may have any value.
func (b *Bundle) Check(ctx context.Context, parameters map[string]string, skipUnsupported bool) (*Report, error) {
	request := plan.Request{Body: b.body, Arguments: map[string]template.Argument{}, Preview: true}
	request.Stack = engine.Identity(&state.Stack{Realm: stream.Realm{Account: "000000000000", Region: "us-east-1"}, Name: b.Name, ID: uuid.Nil.String()})
	for name, value := range parameters {
		request.Arguments[name] = template.Argument{Value: value}
	}
	planner := plan.Planner{Types: resourcetypes.All(nil, appconfig.Stacks{}), Source: offline(b.objects), SkipUnsupported: skipUnsupported}
	for _, kind := range planner.Types {
		if need, check := kind.Unavailable, kind.Check; need != "" { // the node may well have the flag
			kind.Unavailable = ""
			kind.Check = func(properties map[string]any) []provider.Finding {
				return append(check(properties), provider.Finding{Message: need})
			}
		}
	}
	compiled, err := planner.Compile(ctx, request)
	if err != nil {
		return nil, err
	}
	r := &Report{Resources: []Resource{}, Warnings: []string{}, Errors: []string{}}
	r.addResources("", compiled)
	for _, f := range compiled.Findings {
		if f.Rejects {
			r.Errors = append(r.Errors, f.String())
		} else {
			r.Warnings = append(r.Warnings, f.String())
		}
	}
	return r, nil
}

func (r *Report) addResources(prefix string, p *plan.Plan) {
	for _, id := range template.Keys(p.Steps) {
		r.Resources = append(r.Resources, Resource{prefix + id, p.Steps[id].Type, string(p.Steps[id].Support)})
		if nested := p.Nested[id]; nested != nil {
			r.addResources(prefix+id+"/", nested)
		}
	}
}

// offline is a plan.Source that has only the objects of a bundle.
type offline map[string][]byte

func (o offline) Object(_ context.Context, location string) ([]byte, error) {
	if content, ok := o[strings.TrimPrefix(location, "s3://"+bucket+"/")]; ok {
		return content, nil
	}
	return nil, fmt.Errorf("%.200s was not checked: %w", location, plan.ErrOffline)
}

func (offline) SSM(context.Context, string, bool) (string, error) { return "", plan.ErrOffline }
