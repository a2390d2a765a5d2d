package resourcetypes

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/service/stacksvc/internal/resourcetypes/internal/props"
)

func iamTags(noun, target, source string) *tagging {
	return &tagging{list: "List" + noun + "Tags", add: "Tag" + noun, remove: "Untag" + noun, listed: "Tags.member", target: target, source: source}
}

func roleTags() *tagging { return iamTags("Role", "RoleName", "name") }

func iamARN(s *step, resource string) string {
	return "arn:aws:iam::" + s.call.Caller.Account + ":" + resource
}

// iamPolicy is like policy, for the percent-encoded documents that IAM returns.
func iamPolicy(encoded string) object {
	text, _ := url.PathUnescape(encoded)
	return policy(props.Decode(text))
}

func iamRole() kind {
	return kind{
		api: "iam",
		properties: `RoleName Path Description MaxSessionDuration:int AssumeRolePolicyDocument!:json -PermissionsBoundary
			ManagedPolicyArns[] Policies[{PolicyName! PolicyDocument!:json}]` + tagList,
		name: naming{path: "RoleName", maxLength: 64}, replacedBy: "Path", tags: roleTags(), attributes: "Arn RoleId",
		read:   reads("GetRole", "RoleName", "Role"),
		create: func(s *step) { s.do("CreateRole", s.tagged(s.p.Omit("ManagedPolicyArns Policies"))) },
		update: func(s *step) {
			if s.changed("AssumeRolePolicyDocument") {
				s.do("UpdateAssumeRolePolicy", object{"RoleName": s.name, "PolicyDocument": s.p["AssumeRolePolicyDocument"]})
			}
			if s.changed("Description MaxSessionDuration") {
				s.do("UpdateRole", object{"RoleName": s.name, "Description": s.p.Text("Description"), "MaxSessionDuration": s.p.Int("MaxSessionDuration", 3600)})
			}
		},
		configure: func(s *step) {
			if s.changed("Policies ManagedPolicyArns") {
				syncRolePolicies(s, s.p)
			}
		},
		remove: func(s *step) {
			syncRolePolicies(s, nil)
			s.do("DeleteRole", s.p.Pick("RoleName"))
		},
	}
}

func syncRolePolicies(s *step, wanted object) {
	documents := object{}
	for _, inline := range wanted.Objects("Policies") {
		if documents[inline.Text("PolicyName")] != nil {
			s.fail("two policies have the name %s", inline["PolicyName"])
		}
		documents[inline.Text("PolicyName")] = inline["PolicyDocument"]
	}
	s.syncSet("inline", documents.Keys(),
		func(name string) {
			s.do("PutRolePolicy", object{"RoleName": s.name, "PolicyName": name, "PolicyDocument": documents[name]})
		},
		func(name string) { s.do("DeleteRolePolicy", object{"RoleName": s.name, "PolicyName": name}) })
	s.syncSet("attached", wanted.Texts("ManagedPolicyArns"),
		func(arn string) { s.do("AttachRolePolicy", object{"RoleName": s.name, "PolicyArn": arn}) },
		func(arn string) { s.do("DetachRolePolicy", object{"RoleName": s.name, "PolicyArn": arn}) })
}

func iamRolePolicy() kind {
	put := calls("PutRolePolicy", "RoleName PolicyName PolicyDocument")
	return kind{
		api: "iam", properties: "RoleName! PolicyName! PolicyDocument!:json", name: naming{path: "PolicyName"}, replacedBy: "RoleName",
		content: policyIn("PolicyDocument"), parent: func(s *step) string { return s.markOf(roleTags(), s.p.Text("RoleName")) },
		read: func(s *step) object {
			return iamPolicy(s.find("GetRolePolicy", s.p.Pick("RoleName PolicyName")).Text("PolicyDocument"))
		},
		create: put, update: put, remove: calls("DeleteRolePolicy", "RoleName PolicyName"),
	}
}

// iamInlinePolicy is a role policy on each of several roles.
func iamInlinePolicy() kind {
	k := iamRolePolicy()
	k.properties, k.name, k.attributes = "Roles![] -Users -Groups PolicyName! PolicyDocument!:json", naming{maxLength: 128}, "Id=name"
	k.parts = func(p object) (parts []object) {
		for _, role := range p.Texts("Roles") {
			parts = append(parts, object{"RoleName": role, "PolicyName": p["PolicyName"]})
		}
		return parts
	}
	return k
}

func iamManagedPolicy() kind {
	target := func(s *step) object {
		return object{"PolicyArn": iamARN(s, "policy"+cmp.Or(s.p.Text("Path"), "/")+s.name)}
	}
	attach := func(s *step, roles []string) {
		s.syncSet("attached", roles,
			func(role string) { s.do("AttachRolePolicy", target(s).With(object{"RoleName": role})) },
			func(role string) { s.do("DetachRolePolicy", target(s).With(object{"RoleName": role})) })
	}
	deleteOldVersions := func(s *step) {
		for _, version := range s.do("ListPolicyVersions", target(s)).Objects("Versions.member") {
			if !version.Bool("IsDefaultVersion") {
				s.do("DeletePolicyVersion", target(s).With(version.Pick("VersionId")))
			}
		}
	}
	return kind{
		api: "iam", properties: "ManagedPolicyName Path Description PolicyDocument!:json Roles[] -Users -Groups", replacedBy: "Path Description",
		name: naming{path: "ManagedPolicyName", maxLength: 128}, tags: iamTags("Policy", "PolicyArn", "Arn"),
		ref: "Arn", attributes: "PolicyArn=Arn PolicyId DefaultVersionId CreateDate UpdateDate IsAttachable",
		read: func(s *step) object { return s.find("GetPolicy", target(s)).Object("Policy") },
		create: func(s *step) {
			s.do("CreatePolicy", s.tagged(s.p.Pick("Path Description PolicyDocument").With(object{"PolicyName": s.name})))
		},
		update: func(s *step) {
			if s.changed("PolicyDocument") {
				deleteOldVersions(s) // a policy has at most five
				s.do("CreatePolicyVersion", target(s).With(object{"PolicyDocument": s.p["PolicyDocument"], "SetAsDefault": true}))
			}
		},
		configure: func(s *step) { attach(s, s.p.Texts("Roles")) },
		remove: func(s *step) {
			attach(s, nil)
			deleteOldVersions(s)
			s.do("DeletePolicy", target(s))
		},
	}
}

func iamOIDCProvider() kind {
	const noun, arn = "OpenIDConnectProvider", "OpenIDConnectProviderArn"
	target := func(s *step) object {
		return object{arn: iamARN(s, "oidc-provider/"+strings.TrimPrefix(s.name, "https://"))}
	}
	return kind{
		api: "iam", createdBy: "Create" + noun, properties: "Url! ClientIdList[] ThumbprintList[]" + tagList,
		name: naming{path: "Url"}, tags: iamTags(noun, arn, arn), ref: arn, attributes: "Arn=" + arn,
		read: func(s *step) object {
			if found := s.find("Get"+noun, target(s)); found != nil {
				return found.With(target(s))
			}
			return nil
		},
		update: func(s *step) {
			wanted := s.p.Texts("ClientIdList")
			for _, id := range wanted {
				s.do("AddClientIDTo"+noun, target(s).With(object{"ClientID": id}))
			}
			for _, id := range s.found.Texts("ClientIDList.member") {
				if !slices.Contains(wanted, id) {
					s.do("RemoveClientIDFrom"+noun, target(s).With(object{"ClientID": id}))
				}
			}
			if s.changed("ThumbprintList") {
				s.do("Update"+noun+"Thumbprint", target(s).With(object{"ThumbprintList": s.p.Texts("ThumbprintList")}))
			}
		},
		remove: func(s *step) { s.do("Delete"+noun, target(s)) },
	}
}
