package sam

import (
	"strconv"
	"strings"
)

const policyVersion = "2012-10-17"

// role collects the policies of a function's generated role.
type role struct {
	managed, inline list
	seen            map[string]bool // encoded ARNs and statements
}

func (r *role) isNew(value any) bool {
	key := string(encode(value))
	seen := r.seen[key]
	r.seen[key] = true
	return !seen
}

func (r *role) attach(arn any) {
	if arn != nil && r.isNew(arn) {
		r.managed = append(r.managed, arn)
	}
}

func inlinePolicy(name string, document any) object {
	return object{"PolicyName": name, "PolicyDocument": document}
}

func allow(action, resource any) object {
	return object{"Effect": "Allow", "Action": action, "Resource": resource}
}

// managedPolicyARN returns the ARN of one of AWS's managed policies. Any other text is unchanged.
func managedPolicyARN(name string) string {
	if strings.Contains(name, ":") { // an ARN or a dynamic reference
		return name
	}
	forService := strings.HasPrefix(name, "AWSLambda") || strings.HasPrefix(name, "AWSGlue")
	if forService && strings.HasSuffix(name, "Role") || name == "AWSLambdaENIManagementAccess" {
		name = "service-role/" + name
	}
	return "arn:aws:iam::aws:policy/" + name
}

func (f *function) addRole() object {
	in := f.properties
	for i, entry := range in.get("Policies").items() {
		managed, inline := f.policy(f.id+"RolePolicy"+strconv.Itoa(i), entry)
		f.role.attach(managed)
		if inline != nil {
			f.role.inline = append(f.role.inline, inline)
		}
	}
	trust := object{"Effect": "Allow", "Action": list{"sts:AssumeRole"}, "Principal": object{"Service": list{"lambda.amazonaws.com"}}}
	out := in.pick("PermissionsBoundary")
	out["AssumeRolePolicyDocument"] = in.get("AssumeRolePolicyDocument").or(object{"Version": policyVersion, "Statement": list{trust}})
	out["ManagedPolicyArns"], out["Tags"] = f.role.managed, f.markedTags()
	set(out, "Policies", f.role.inline)
	set(out, "Path", in.get("RolePath").value)
	return f.add(f.id+"Role", "AWS::IAM::Role", out)
}

// policy translates an entry of Policies into an entry of the role's ManagedPolicyArns or Policies.
// An Fn::If can give both.
func (f *function) policy(name string, entry node) (managed, inline any) {
	if condition, yes, no, ok := entry.branches(); ok {
		managedYes, inlineYes := f.policy(name, yes)
		managedNo, inlineNo := f.policy(name, no)
		return choose(condition, managedYes, managedNo), choose(condition, inlineYes, inlineNo)
	}
	text, isText := entry.value.(string)
	members, _ := entry.value.(object)
	switch {
	case entry.absent():
	case isText:
		managed = managedPolicyARN(text)
	case isIntrinsic(members):
		managed = members
	case members["Statement"] != nil:
		inline = inlinePolicy(name, members)
	case len(members) == 1:
		for template, arguments := range entry.members() {
			if grants := policyTemplate(template); grants != nil {
				inline = inlinePolicy(name, object{"Statement": statements(grants, arguments)})
			} else if f.e.origins[name] != f.id { // the other branch of an Fn::If may have added it
				f.addPlaceholder(name, serverless+template)
			}
		}
	default:
		entry.fail("must be a managed policy's name or ARN, a policy template, or a policy document with a Statement")
	}
	return managed, inline
}
