package sam

import "strings"

// sendStatements allows a function to send to a kind of destination.
func sendStatements(kind string, arn any) list {
	switch kind {
	case "SQS":
		return list{allow("sqs:SendMessage", arn)}
	case "SNS":
		return list{allow("sns:Publish", arn)}
	case "Lambda":
		return list{allow("lambda:InvokeFunction", arn)}
	case "EventBridge":
		return list{allow("events:PutEvents", arn)}
	}
	return list{allow("s3:PutObject", object{"Fn::Join": list{"/", list{arn, "*"}}}), allow("s3:ListBucket", arn)}
}

func (r *role) allowSending(prefix, kind string, arn any) {
	r.inline = append(r.inline, inlinePolicy(prefix+kind+"Policy", object{"Statement": sendStatements(kind, arn)}))
}

func (f *function) deadLetterConfig() any {
	queue := f.properties.get("DeadLetterQueue")
	if queue.absent() {
		return nil
	}
	queue.allow("Type TargetArn")
	allowed := sendStatements(queue.require("Type").oneOf("SQS SNS"), queue.require("TargetArn").value)
	f.role.inline = append(f.role.inline, inlinePolicy("DeadLetterQueuePolicy", object{"Version": policyVersion, "Statement": allowed}))
	return queue.pick("TargetArn")
}

func (f *function) addInvokeConfig() {
	const copied = "MaximumEventAgeInSeconds MaximumRetryAttempts"
	id, in := f.id+"EventInvokeConfig", f.properties.get("EventInvokeConfig")
	if len(in.object()) == 0 {
		return
	}
	in.allow(copied, "DestinationConfig")
	in.get("DestinationConfig").allow("OnSuccess OnFailure")
	destinations := object{}
	for _, outcome := range []string{"OnSuccess", "OnFailure"} {
		if destination := in.get("DestinationConfig").get(outcome); !destination.absent() {
			destinations[outcome] = object{"Destination": f.invokeDestination(id+outcome, destination)}
		}
	}
	out := in.pick(copied)
	out["FunctionName"], out["Qualifier"], out["DestinationConfig"] = ref(f.id), "$LATEST", destinations
	resource := f.add(id, "AWS::Lambda::EventInvokeConfig", out)
	if f.aliasID != "" {
		out["Qualifier"], resource["DependsOn"] = f.properties.get("AutoPublishAlias").text(), list{f.aliasID}
	}
}

// invokeDestination returns the ARN of a destination. It generates a queue or topic if the template names none.
func (f *function) invokeDestination(prefix string, in node) (arn any) {
	in.allow("Type Destination")
	kind := in.require("Type").oneOf("SQS SNS Lambda EventBridge S3Bucket")
	orGenerate := func(noun string, reference func(string) object) any {
		return f.addDefault(in.get("Destination"), reference(prefix+noun), func() object {
			f.expose("Destination"+noun, prefix+noun)
			return f.add(prefix+noun, "AWS::"+kind+"::"+noun, f.withTags(object{}))
		})
	}
	switch kind {
	case "SQS":
		arn = orGenerate("Queue", arnOf)
	case "SNS":
		arn = orGenerate("Topic", ref)
	default:
		arn = in.require("Destination").value
	}
	f.role.allowSending(prefix, strings.TrimSuffix(kind, "Bucket"), arn)
	return arn
}
