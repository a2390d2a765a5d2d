package glue

import (
	"cmp"
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/auth/deny"
	"github.com/runnel-io/runnel/catalog"
)

// available is the status of registries, schemas and versions: they are what they are to be at once.
const (
	available = "AVAILABLE"
	deleting  = "DELETING"
)

func registryARN(r *awsapi.Request) (string, error) {
	name, err := registryOf(r)
	return catalog.RegistryARN(r.Caller.Realm, name), err
}

func wholeCatalog(r *awsapi.Request) (string, error) { return catalog.ARN(r.Caller.Realm, "", ""), nil }

func (s service) createRegistry() awsapi.Operation {
	return awsapi.Operation{
		Name: "CreateRegistry", Doc: "Creates a registry, which holds record schemas.",
		Input: shapes.Structure("CreateRegistryInput",
			shapes.Required("RegistryName", registryName, "the registry's name"), shapes.Optional("Description", text, "free text"), shapes.Optional("Tags", tagMap, "stored and returned, but not used")),
		Errors: []string{codeAlreadyExists, codeNumberLimitExceeded, codeConcurrentModification},
		Resource: func(r *awsapi.Request) (string, error) {
			return catalog.RegistryARN(r.Caller.Realm, r.Text("RegistryName")), nil
		},
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			made := catalog.Registry{Name: r.Text("RegistryName"), Description: r.Text("Description")}
			if err := takeTags(r, &made.Tags); err != nil {
				return nil, err
			}
			if err := s.catalog.CreateRegistry(ctx, r.Caller.Realm, made); err != nil {
				return nil, err
			}
			return reply(map[string]any{
				"RegistryName": made.Name, "RegistryArn": catalog.RegistryARN(r.Caller.Realm, made.Name), "Description": unlessEmpty(made.Description), "Tags": made.Tags,
			})
		},
		Notes: []string{"An account can have up to 100 registries per region."},
	}
}

func describeRegistry(r *awsapi.Request, one *catalog.Registry) map[string]any {
	return map[string]any{
		"RegistryName": one.Name, "RegistryArn": catalog.RegistryARN(r.Caller.Realm, one.Name), "Description": unlessEmpty(one.Description), "Status": available,
		"CreatedTime": timeOf(one.CreateTime), "UpdatedTime": timeOf(max(one.CreateTime, one.UpdateTime)),
	}
}

func (s service) getRegistry() awsapi.Operation {
	return awsapi.Operation{
		Name: "GetRegistry", Doc: "Returns a registry.",
		Input:  shapes.Structure("GetRegistryInput", shapes.Required("RegistryId", registryID, "the registry")),
		Errors: []string{codeEntityNotFound}, Resource: registryARN,
		Handle: shapes.On(registryOf, func(ctx context.Context, r *awsapi.Request, name string) (shape.Reply, error) {
			found, err := s.catalog.Registry(ctx, r.Caller.Realm, name)
			if err != nil {
				return nil, err
			}
			return reply(describeRegistry(r, &found))
		}),
	}
}

func (s service) updateRegistry() awsapi.Operation {
	return awsapi.Operation{
		Name: "UpdateRegistry", Doc: "Replaces the description of a registry.",
		Input:  shapes.Structure("UpdateRegistryInput", shapes.Required("RegistryId", registryID, "the registry"), shapes.Required("Description", text, "the new description")),
		Errors: []string{codeEntityNotFound, codeConcurrentModification}, Resource: registryARN,
		Handle: shapes.On(registryOf, func(ctx context.Context, r *awsapi.Request, name string) (shape.Reply, error) {
			if err := s.catalog.UpdateRegistry(ctx, r.Caller.Realm, name, r.Text("Description")); err != nil {
				return nil, err
			}
			return reply(map[string]any{"RegistryName": name, "RegistryArn": catalog.RegistryARN(r.Caller.Realm, name)})
		}),
	}
}

func (s service) listRegistries() awsapi.Operation {
	const most = 100
	return awsapi.Operation{
		Name: "ListRegistries", Doc: "Lists registries, sorted by name.",
		Input: shapes.Structure("ListRegistriesInput", paging(most)...), Resource: wholeCatalog,
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			all, err := s.catalog.Registries(ctx, r.Caller.Realm)
			if err == nil {
				arn := func(one *catalog.Registry) string { return catalog.RegistryARN(r.Caller.Realm, one.Name) }
				all, err = deny.Filter(r.Authorize, all, arn, "glue:ListRegistries", "glue:GetRegistry")
			}
			if err != nil {
				return nil, err
			}
			return listed(r, "Registries", all, most, func(one *catalog.Registry) string { return one.Name }, describeRegistry)
		},
	}
}

func (s service) deleteRegistry() awsapi.Operation {
	return awsapi.Operation{
		Name: "DeleteRegistry", Doc: "Deletes a registry and its schemas.",
		Input:  shapes.Structure("DeleteRegistryInput", shapes.Required("RegistryId", registryID, "the registry")),
		Errors: []string{codeEntityNotFound, codeConcurrentModification}, Resource: registryARN,
		Handle: shapes.On(registryOf, func(ctx context.Context, r *awsapi.Request, name string) (shape.Reply, error) {
			schemas, err := s.catalog.Schemas(ctx, r.Caller.Realm, name)
			for _, one := range schemas {
				err = cmp.Or(err, deny.Check(r.Authorize, catalog.SchemaARN(r.Caller.Realm, name, one.Name), "glue:DeleteRegistry", "glue:DeleteSchema"))
			}
			if err == nil {
				err = s.catalog.DeleteRegistry(ctx, r.Caller.Realm, name)
			}
			if err != nil {
				return nil, err
			}
			return reply(map[string]any{"RegistryName": name, "RegistryArn": catalog.RegistryARN(r.Caller.Realm, name), "Status": deleting})
		}),
	}
}

// listed answers with a page of what there is, which is in the order of its keys.
func listed[T, D any](r *awsapi.Request, member string, all []T, most int64, key func(*T) string, describe func(*awsapi.Request, *T) D) (shape.Reply, error) {
	page, next, err := paged(r, all, most, key, after)
	if err != nil {
		return nil, err
	}
	out := make([]any, len(page))
	for i := range page {
		out[i] = describe(r, &page[i])
	}
	return answerPage(member, out, next)
}
