package sam

import "cmp"

func (f *function) addEvent(id string, event node) {
	event.allow("Type Properties")
	if !isAlphanumeric(id) {
		event.fail("must have a name of only letters and digits")
	}
	switch event.require("Type").text() {
	case "Kinesis":
		f.addMapping(id, event.get("Properties"))
	case "CloudWatchLogs":
		f.addSubscription(id, event.get("Properties"))
	default:
		f.addUnsupportedEvent(id, event)
	}
}

// target returns the name of the function, or the ARN of its alias.
func (f *function) target() object { return ref(cmp.Or(f.aliasID, f.id)) }

func (f *function) addMapping(id string, in node) {
	const copied = `BatchSize BisectBatchOnFunctionError DestinationConfig Enabled FilterCriteria FunctionResponseTypes KmsKeyArn
		LoggingConfig MaximumBatchingWindowInSeconds MaximumRecordAgeInSeconds MaximumRetryAttempts MetricsConfig
		ParallelizationFactor StartingPosition StartingPositionTimestamp TumblingWindowInSeconds`
	in.allow(copied, "Stream")
	in.require("StartingPosition")
	out := in.pick(copied)
	out["FunctionName"], out["EventSourceArn"] = f.target(), in.require("Stream").value
	f.role.attach(managedPolicyARN("AWSLambdaKinesisExecutionRole"))

	if config := in.get("DestinationConfig"); lookup(config.value, "OnFailure", "Type") != nil {
		config.allow("OnFailure")
		failure := config.get("OnFailure")
		out["DestinationConfig"] = object{"OnFailure": without(failure.object(), "Type")}
		if f.role.isNew(failure.value) {
			f.role.allowSending(id, failure.get("Type").oneOf("SQS SNS S3"), failure.require("Destination").value)
		}
	}
	f.add(id, "AWS::Lambda::EventSourceMapping", out)
}

func (f *function) addSubscription(id string, in node) {
	const copied = "LogGroupName FilterPattern"
	in.allow(copied)
	in.require("FilterPattern")
	f.add(id+"Permission", "AWS::Lambda::Permission", object{
		"Action": "lambda:InvokeFunction", "FunctionName": f.target(), "Principal": "logs.amazonaws.com",
		"SourceArn": resourceARN("logs", "log-group:${LogGroupName}:*", in),
	})
	out := in.pick(copied)
	out["DestinationArn"] = arnOf(f.id)
	if f.aliasID != "" {
		out["DestinationArn"] = ref(f.aliasID)
	}
	f.add(id, "AWS::Logs::SubscriptionFilter", out)["DependsOn"] = list{id + "Permission"}
}
