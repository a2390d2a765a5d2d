package sam

import (
	"strconv"
	"strings"
)

// expandConnectors expands a connector, or the connectors that another resource embeds.
func (e *expansion) expandConnectors(id string, resource node) {
	if lookup(resource.value, "Type") == serverless+"Connector" {
		delete(e.resources, id)
		s := &source{node: resource, id: id, properties: resource.get("Properties")}
		s.properties.allow("Source Destination Permissions")
		s.connect(id, s.properties.require("Source"))
	}
	if lookup(resource.value, "Connectors") == nil {
		return
	}
	if kept, ok := e.resources[id].(object); ok {
		e.resources[id] = without(kept, "Connectors")
	}
	for name, connector := range resource.get("Connectors").members() {
		s := &source{node: connector, id: id, properties: connector.get("Properties")}
		s.properties.allow("SourceReference Destination Permissions")
		s.connect(id+name, connector.child("Source", object{"Id": id}))
	}
}

// connect attaches a policy for each destination to the role of a function. Other sources become placeholders.
func (s *source) connect(name string, from node) {
	origin, destinations := s.e.endpoint(from), s.properties.require("Destination")
	for i, to := range destinations.items() {
		id := name + "Policy"
		if _, several := destinations.value.(list); several {
			id += "Destination" + strconv.Itoa(i)
		}
		s.e.renamed[name] = append(s.e.renamed[name], id)
		s.charge(s.value) // every policy repeats the connector's attributes

		destination := s.e.endpoint(to)
		offered := connectorGrants(destination.typeName)
		if origin.typeName != "AWS::Lambda::Function" || offered == nil {
			s.addPlaceholder(id, serverless+"Connector")
			continue
		}
		if origin.roleName == nil {
			from.fail("needs a RoleName, because the function's role is not in this template")
		}
		var grants []grant
		for _, permission := range s.properties.require("Permissions").items() {
			if g, ok := offered[permission.oneOf("Read Write")]; ok {
				grants = append(grants, g)
				s.charge(destination.arn)
			} else {
				permission.fail("does not apply to an %s", destination.typeName)
			}
		}
		to.value = object{"Arn": destination.arn}
		s.addMain(id, "AWS::IAM::ManagedPolicy", object{
			"Roles":          list{origin.roleName},
			"PolicyDocument": object{"Version": policyVersion, "Statement": statements(grants, to)},
		})
	}
}

// endpoint is the source or a destination of a connector.
type endpoint struct {
	typeName      string
	arn, roleName any
}

func (e *expansion) endpoint(in node) endpoint {
	id := in.get("Id").text()
	if id == "" {
		in.allow("Arn Name Qualifier QueueUrl ResourceId RoleName Type")
		expanded := strings.NewReplacer("Serverless::Function", "Lambda::Function", "Serverless::SimpleTable", "DynamoDB::Table")
		return endpoint{expanded.Replace(in.require("Type").text()), in.get("Arn").value, in.get("RoleName").value}
	}
	in.allow("Id Qualifier")
	found := endpoint{arn: arnOf(id)}
	switch found.typeName, _ = lookup(e.resources, id, "Type").(string); found.typeName {
	case "":
		in.get("Id").fail("must name a resource of this template")
	case "AWS::SNS::Topic":
		found.arn = ref(id)
	}
	if role, ok := strings.CutSuffix(attributeName(lookup(e.resources, id, "Properties", "Role", "Fn::GetAtt")), ".Arn"); ok {
		found.roleName = ref(role)
	}
	return found
}

// connectorGrants returns what each permission allows a function to do with a type of destination.
func connectorGrants(typeName string) map[string]grant {
	switch typeName {
	case "AWS::DynamoDB::Table":
		const table = "${Arn} ${Arn}/index/*"
		return map[string]grant{
			"Read":  {"dynamodb", "BatchGetItem ConditionCheckItem GetItem PartiQLSelect Query Scan", table},
			"Write": {"dynamodb", "BatchWriteItem DeleteItem PartiQLDelete PartiQLInsert PartiQLUpdate PutItem UpdateItem", table},
		}
	case "AWS::S3::Bucket":
		const bucket = "${Arn} ${Arn}/*"
		return map[string]grant{
			"Read": {"s3", `GetObject GetObjectAcl GetObjectLegalHold GetObjectRetention GetObjectTorrent GetObjectVersion
				GetObjectVersionAcl GetObjectVersionForReplication GetObjectVersionTorrent ListBucket ListBucketMultipartUploads
				ListBucketVersions ListMultipartUploadParts`, bucket},
			"Write": {"s3", "AbortMultipartUpload DeleteObject DeleteObjectVersion PutObject PutObjectLegalHold PutObjectRetention RestoreObject", bucket},
		}
	case "AWS::SQS::Queue":
		return map[string]grant{
			"Read":  {"sqs", "GetQueueAttributes ReceiveMessage", "${Arn}"},
			"Write": {"sqs", "ChangeMessageVisibility DeleteMessage PurgeQueue SendMessage", "${Arn}"},
		}
	case "AWS::SNS::Topic":
		return map[string]grant{"Write": {"sns", "Publish", "${Arn}"}}
	case "AWS::Lambda::Function":
		return map[string]grant{"Write": {"lambda", "InvokeAsync InvokeFunction", "${Arn}"}}
	}
	return nil
}
