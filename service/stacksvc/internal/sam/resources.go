package sam

func expandLayer(s *source) {
	const copied = "CompatibleArchitectures CompatibleRuntimes Description LicenseInfo"
	in := s.properties
	in.allow(copied, "ContentUri LayerName PublishLambdaVersion RetentionPolicy")
	out := in.pick(copied)
	out["LayerName"], out["Content"] = in.get("LayerName").or(s.id), codeLocation(in.require("ContentUri"))

	// A changed layer is a new resource, so that the deletion policy can retain the old version.
	id := s.id + digest(list{out, s.e.parametersIn(out)})
	s.e.renamed[s.id] = []string{id}
	resource := s.addMain(id, "AWS::Lambda::LayerVersion", out)
	resource["DeletionPolicy"] = s.get("DeletionPolicy").or("Retain")
	if policy := in.get("RetentionPolicy").oneOf("Retain Delete"); policy != "" {
		resource["DeletionPolicy"] = policy
	}
}

func expandTable(s *source) {
	const copied = "PointInTimeRecoverySpecification ProvisionedThroughput SSESpecification TableName"
	in := s.properties
	in.allow(copied, "PrimaryKey Tags")
	attribute := object{"AttributeName": "id", "AttributeType": "S"}
	if key := in.get("PrimaryKey"); !key.absent() {
		key.allow("Name Type")
		attribute["AttributeName"] = key.require("Name").value
		if kind := key.require("Type").oneOf("String Number Binary"); kind != "" {
			attribute["AttributeType"] = kind[:1]
		}
	}
	out := in.pick(copied)
	out["AttributeDefinitions"] = list{attribute}
	out["KeySchema"] = list{object{"AttributeName": attribute["AttributeName"], "KeyType": "HASH"}}
	if in.get("ProvisionedThroughput").absent() {
		out["BillingMode"] = "PAY_PER_REQUEST"
	}
	set(out, "Tags", s.tags())
	s.addMain(s.id, "AWS::DynamoDB::Table", out)
}

func expandApplication(s *source) {
	const copied = "NotificationARNs Parameters TimeoutInMinutes"
	in := s.properties
	in.allow(copied, "Location Tags")
	location := in.require("Location").value
	if lookup(location, "ApplicationId") != nil {
		s.addMain(s.id, "AWS::ServerlessRepo::Application", object{}) // a placeholder
		return
	}
	out := in.pick(copied)
	out["TemplateURL"], out["Tags"] = location, s.markedTags()
	s.addMain(s.id, "AWS::CloudFormation::Stack", out)
}
