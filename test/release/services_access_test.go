//go:build release

package release

import (
	"net/http"
)

// role names a role and its managed policy. Jobs, pipelines, a stack, a function and a subscription
// filter act as it.
func (d *dataset) role() string      { return d.Name + "-role" }
func (d *dataset) roleARN() string   { return iamARN("role/" + d.role()) }
func (d *dataset) policyARN() string { return iamARN("policy/" + d.role()) }

// issuer names an identity provider. Nothing presents its tokens, so no node contacts it.
func (d *dataset) issuer() string { return d.Name + ".invalid" }

func iamARN(resource string) string { return "arn:aws:iam::" + account + ":" + resource }

func (d *dataset) createRole(s *session) {
	const (
		trust = `{"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": "` + account + `",
			"Service": ["cloudformation.amazonaws.com", "datapipeline.amazonaws.com", "glue.amazonaws.com", "lambda.amazonaws.com", "logs.amazonaws.com"]}}]}`
		denyTables = `{"Version": "2012-10-17", "Statement": [{"Effect": "Deny", "Action": "dynamodb:*", "Resource": "*"}]}`
	)
	s.query("iam:CreateRole", "RoleName", d.role(), "AssumeRolePolicyDocument", trust, "MaxSessionDuration", "43200",
		"Tags.member.1.Key", "team", "Tags.member.1.Value", "ops")
	s.query("iam:PutRolePolicy", "RoleName", d.role(), "PolicyName", "inline", "PolicyDocument", denyTables)
	s.query("iam:CreatePolicy", "PolicyName", d.role(), "PolicyDocument", denyTables)
	s.query("iam:CreatePolicyVersion", "PolicyArn", d.policyARN(), "PolicyDocument", allowAll, "SetAsDefault", "true")
	s.query("iam:AttachRolePolicy", "RoleName", d.role(), "PolicyArn", d.policyARN())
	s.query("iam:CreateOpenIDConnectProvider", "Url", "https://"+d.issuer(), "ClientIDList.member.1", "runnel")

	assumed := s.query("sts:AssumeRole", "RoleArn", d.roleARN(), "RoleSessionName", "test", "DurationSeconds", "43200")
	d.RoleSession.ID = assumed["Credentials.AccessKeyId"][0]
	d.RoleSession.Secret = assumed["Credentials.SecretAccessKey"][0]
	d.RoleSession.SessionToken = assumed["Credentials.SessionToken"][0]
}

func (d *dataset) observeRole(s *session, seen document) {
	seen.addQuery(s, "iam:GetRole", "RoleName", d.role())
	seen.addQuery(s, "iam:GetRolePolicy", "RoleName", d.role(), "PolicyName", "inline")
	seen.addQuery(s, "iam:ListAttachedRolePolicies", "RoleName", d.role())
	seen.addQuery(s, "iam:ListPolicyVersions", "PolicyArn", d.policyARN())
	seen.addQuery(s, "iam:GetPolicyVersion", "PolicyArn", d.policyARN(), "VersionId", "v1")
	seen.addQuery(s, "iam:GetOpenIDConnectProvider", "OpenIDConnectProviderArn", iamARN("oidc-provider/"+d.issuer()))
}

// checkRoleSession checks that temporary credentials are still valid, and subject to both of the role's policies.
func (d *dataset) checkRoleSession(s *session) {
	s.t.Helper()
	s = s.node.connect(d.RoleSession)
	s.waitForAWS("StreamNames", "kinesis:ListStreams", "{}")
	check(s.t, s.expectAWS(http.StatusBadRequest, "AccessDenied", "dynamodb:ListTables", "{}"))
}

func (d *dataset) keyAlias() string { return "alias/" + d.Name }

func (d *dataset) createKMSKey(s *session) {
	created := s.aws("kms:CreateKey", `{"Description": "secrets", "Tags": [{"TagKey": "team", "TagValue": "ops"}]}`)
	d.KMSKey = decode[struct{ KeyMetadata struct{ KeyID string } }](s.t, created).KeyMetadata.KeyID
	s.aws("kms:CreateAlias", `{"AliasName": %q, "TargetKeyId": %q}`, d.keyAlias(), d.KMSKey)
}

func (d *dataset) observeKMSKey(s *session, seen document) {
	seen.addAWS(s, "kms:DescribeKey", `{"KeyId": %q}`, d.keyAlias())
	for _, action := range []string{"kms:ListAliases", "kms:ListResourceTags", "kms:GetKeyPolicy"} {
		seen.addAWS(s, action, `{"KeyId": %q}`, d.KMSKey)
	}
}

func (d *dataset) parameter() string { return "/" + d.Name + "/password" }

func (d *dataset) createParameter(s *session) {
	s.aws("ssm:PutParameter", `{"Name": %q, "Type": "SecureString", "KeyId": %q, "Value": "first", "Description": "of the warehouse",
		"Tags": [{"Key": "team", "Value": "ops"}]}`, d.parameter(), d.keyAlias())
}

func (d *dataset) writeParameter(s *session) {
	for _, value := range roundLines("password", d.Round) {
		s.aws("ssm:PutParameter", `{"Name": %q, "Value": %q, "Overwrite": true}`, d.parameter(), value)
	}
}

func (d *dataset) observeParameter(s *session, seen document) {
	history := seen.addAWS(s, "ssm:GetParameterHistory", `{"Name": %q, "WithDecryption": true, "MaxResults": 50}`, d.parameter())
	var got []string
	for _, version := range decode[struct{ Parameters []struct{ Value string } }](s.t, history).Parameters {
		got = append(got, version.Value)
	}
	check(s.t, sameLines("versions of "+d.parameter(), got, append(linesUpTo("password", d.Round), "first")))
	seen.addAWS(s, "ssm:ListTagsForResource", `{"ResourceType": "Parameter", "ResourceId": %q}`, d.parameter())
}
