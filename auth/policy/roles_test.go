package policy

import (
	"testing"
)

func TestTrust(t *testing.T) {
	const (
		role     = "arn:aws:iam::" + home + ":role/ci/deploy"
		provider = "arn:aws:iam::" + home + ":oidc-provider/id.example"
		source   = "arn:aws:logs:us-east-1:" + home + ":log-group:app"
	)
	var none *Context
	ann, guest := *ask(home, "ann", "", ""), *ask(other, "bob", "", "")
	session := Request{Account: home, Principal: "arn:aws:sts::" + home + ":assumed-role/deploy/x", Role: role}
	logs := Request{Account: home, Region: "us-east-1", Service: "logs.amazonaws.com", Context: none.With("aws:SourceArn", source)}
	pod := Request{Provider: provider, Context: none.With("id.example:sub", "pod")}
	for _, c := range []struct {
		caller               Request
		principal, condition string
		alone, withOwnPolicy bool
	}{
		{ann, `{"AWS":"` + ann.Principal + `"}`, ``, true, true},
		{ann, `{"AWS":"` + home + `"}`, `"Null":{"sts:ExternalId":"true"}`, false, true},
		{ann, `{"AWS":"` + home + `"}`, `"StringEquals":{"sts:ExternalId":"x"}`, false, false},
		{ann, `{"Service":["logs.amazonaws.com",""],"Federated":""}`, ``, false, false},
		{guest, `{"AWS":"` + guest.Principal + `"}`, ``, false, true},
		{guest, `{"AWS":"` + home + `"}`, ``, false, false},
		{session, `{"AWS":"` + role + `"}`, ``, true, true},
		{session, `{"AWS":"` + session.Principal + `"}`, `"ArnEquals":{"aws:PrincipalArn":"` + role + `"}`, true, true},
		{logs, `{"Service":"logs.amazonaws.com"}`, `"ArnLike":{"AWS:SourceArn":"arn:aws:logs:*:*:log-group:a*"}`, true, true},
		{logs, `{"Service":"logs.amazonaws.com"}`, `"ArnLike":{"AWS:SourceArn":"arn:aws:logs:*:*:log-group:b*"}`, false, false},
		{logs, `{"Service":"logs.us-east-1.amazonaws.com"}`, `"Bool":{"aws:PrincipalIsAWSService":true}`, true, true},
		{logs, `{"Service":"logs.eu-west-1.amazonaws.com"}`, ``, false, false},
		{logs, `{"AWS":"` + home + `"}`, ``, false, false},
		{pod, `{"Federated":"` + provider + `"}`, `"StringEquals":{"id.example:sub":"pod"}`, true, true},
		{pod, `{"Federated":"` + provider + `"}`, `"StringEquals":{"other.example:sub":"pod"}`, false, false},
		{pod, `"*"`, ``, false, false},
	} {
		trust, err := ParseResource(`{"Statement":{"Effect":"Allow","Action":"sts:*","Principal":` + c.principal + `,"Condition":{` + c.condition + `}}}`)
		if err != nil {
			t.Fatal(err)
		}
		r := c.caller
		r.Action, r.Resource = "sts:AssumeRole", role
		alone, with := DecideTrust(nil, trust, &r) == Allowed, DecideTrust(identity(t, everything), trust, &r) == Allowed
		if alone != c.alone || with != c.withOwnPolicy {
			t.Errorf("%s %s for %+v: allowed %t, and with the caller's own policy %t", c.principal, c.condition, r, alone, with)
		}
	}
}

// The CDK's deploy role may use all buckets of other accounts, which must not include the account's own.
func TestResourceAccount(t *testing.T) {
	for condition, want := range map[string]Verdict{
		`"StringNotEquals":{"s3:ResourceAccount":"` + home + `"}`: NotAllowed,
		`"StringEquals":{"aws:ResourceAccount":["` + home + `"]}`: Allowed,
	} {
		r := ask(home, "ann", "s3:GetObject", "arn:aws:s3:::assets/a")
		r.DefaultOwner = home
		if got := Decide(identity(t, `{"Statement":{"Effect":"Allow","Action":"s3:*","Resource":"*","Condition":{`+condition+`}}}`), nil, r); got != want {
			t.Errorf("%s: verdict %d, want %d", condition, got, want)
		}
	}
}

func TestUnservedStatements(t *testing.T) {
	const unsupported = `"Resource":"${iot:ClientId}","Condition":{"StringEquals":{"ec2:Vpc":"x"}}`
	for members, accepted := range map[string]bool{
		`"Principal":"*","Action":["iot:Publish","ec2:*"]`:                            true,
		`"Principal":{"Service":"delivery.logs.amazonaws.com"},"Action":"s3:*"`:       true,
		`"Principal":{"Federated":"cognito-identity.amazonaws.com"},"Action":"sts:*"`: true,
		`"Principal":{"Service":"logs.amazonaws.com"},"Action":"s3:*"`:                false,
		`"Principal":{"Service":"datapipeline.amazonaws.com"},"Action":"sts:*"`:       false,
		`"Principal":{"Service":"redshift.amazonaws.com"},"Action":"sts:*"`:           false,
		`"Principal":"*","Action":"datapipeline:DeletePipeline"`:                      false,
		`"NotPrincipal":{"Service":"iot.amazonaws.com"},"Action":"s3:*"`:              false,
		`"Principal":"*","Action":["iot:Publish","S3:GetObject"]`:                     false,
		`"Principal":"*","Action":"k*:Put*"`:                                          false,
		`"Principal":"*","NotAction":"iot:*"`:                                         false,
	} {
		if _, err := ParseResource(`{"Statement":{"Effect":"Deny",` + unsupported + `,` + members + `}}`); (err == nil) != accepted {
			t.Errorf("%s: %v", members, err)
		}
	}
	for effect, want := range map[string]Verdict{"Allow": NotAllowed, "Deny": DeniedByIdentity} {
		p := identity(t, `{"Statement":{"Effect":"`+effect+`","Action":"iot:*",`+unsupported+`}}`)
		if got := Decide(p, nil, ask(home, "ann", "iot:Publish", "*")); got != want {
			t.Errorf("%s that cannot be evaluated: verdict %d, want %d", effect, got, want)
		}
	}
}
