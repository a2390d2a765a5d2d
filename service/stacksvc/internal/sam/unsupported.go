package sam

import (
	"fmt"
	"strings"
)

// addPlaceholder generates a resource of a type that the engine does not support.
func (s *source) addPlaceholder(id, typeName string) { s.add(id, typeName, object{}) }

// expandUnsupported keeps an API or a state machine as a placeholder. References to the resources that AWS would
// generate for it point to the placeholder, so that they are skipped with it.
func expandUnsupported(s *source) {
	s.addMain(s.id, serverless+s.kind, object{})
	stage, _ := lookup(s.properties.value, "StageName").(string)
	s.e.absorbParts(s.id, stage)
}

func (e *expansion) absorbParts(id, stage string) {
	const parts = ".Stage .Deployment .DomainName .UsagePlan .UsagePlanKey .ApiKey Role ApiKey UsagePlan ApiGatewayDefaultStage"
	for _, part := range append(strings.Fields(parts), stage+"Stage") {
		if lookup(e.template.value, "Resources", id+part) == nil {
			e.renamed[id+part] = []string{id}
		}
	}
}

func (f *function) addUnsupportedEvent(id string, event node) {
	kind := event.get("Type").text()
	// An event whose resources have supported types on AWS gets a type of its own. As a mapping or a permission, it
	// could not be skipped, or would never invoke the function.
	typeName := serverless + kind + "Event"
	switch kind {
	case "Api":
		f.addImplicitAPI("ServerlessRestApi", event, "RestApiId")
	case "HttpApi":
		f.addImplicitAPI("ServerlessHttpApi", event, "ApiId")
	case "Schedule", "CloudWatchEvent", "EventBridgeRule":
		typeName = "AWS::Events::Rule"
	case "ScheduleV2":
		typeName = "AWS::Scheduler::Schedule"
	case "IoTRule":
		typeName = "AWS::IoT::TopicRule"
	case "S3", "SNS", "SQS", "DynamoDB", "DocumentDB", "MSK", "MQ", "SelfManagedKafka", "Cognito", "AlexaSkill":
	default:
		event.get("Type").fail("is not a type of event; Runnel supports Kinesis and CloudWatchLogs")
		return
	}
	// AWS does not use this ID for every kind of event, so the template may.
	if lookup(f.e.template.value, "Resources", id) != nil {
		id += "Event"
	}
	f.addPlaceholder(id, typeName)
}

// addImplicitAPI generates the API that all events without the property apiProperty share.
func (f *function) addImplicitAPI(id string, event node, apiProperty string) {
	if lookup(event.value, "Properties", apiProperty) != nil {
		return
	}
	if existing, ok := f.e.resources[id].(object); !ok {
		f.addPlaceholder(id, serverless+event.get("Type").text())
		f.e.absorbParts(id, "Prod")
	} else if f.e.origins[id] != "" && existing["Condition"] != f.get("Condition").text() {
		delete(existing, "Condition")
	}
}

func (f *function) addUnsupportedSettings() {
	if !f.properties.get("FunctionUrlConfig").absent() {
		f.addPlaceholder(f.id+"Url", "AWS::Lambda::Url")
	}
	preference := f.properties.get("DeploymentPreference")
	disabled := strings.EqualFold(fmt.Sprint(preference.get("Enabled").resolved()), "false")
	// An alias moves all at once without CodeDeploy too.
	plain := preference.get("Type").resolved() == "AllAtOnce" && len(without(preference.object(), "Type", "Enabled")) == 0
	if len(preference.object()) > 0 && !disabled && !plain {
		f.addPlaceholder(f.id+"DeploymentGroup", "AWS::CodeDeploy::DeploymentGroup")
	}
}
