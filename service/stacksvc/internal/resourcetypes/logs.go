package resourcetypes

import (
	"cmp"

	"github.com/runnel-io/runnel/service/stacksvc/internal/resourcetypes/internal/props"
)

const logsAPI = "Logs_20140328"

func logGroupTags() *tagging { return &tagging{listed: "tags"} }

// findLogResource returns the group, stream or filter with the step's name, which is the first with that prefix.
func findLogResource(s *step, operation, list, name string, input object) object {
	return props.Find(s.find(operation, input.With(object{name + "Prefix": s.name})).Objects(list), name, s.name)
}

func setLogRetention(s *step) {
	s.putOrDelete("RetentionInDays", "PutRetentionPolicy", "DeleteRetentionPolicy", s.p.Pick("LogGroupName"), s.p.Pick("RetentionInDays"))
}

func logGroup() kind {
	return kind{
		api: logsAPI, createdBy: "CreateLogGroup",
		properties: "LogGroupName LogGroupClass KmsKeyId RetentionInDays:int DeletionProtectionEnabled -DataProtectionPolicy" + tagList,
		inert:      "FieldIndexPolicies",
		adopts:     true, // CreateLogGroup takes over a group that exists only because a function has printed
		name:       naming{path: "LogGroupName", maxLength: 512}, arn: "logs:log-group:", tags: logGroupTags(), attributes: "Arn LogGroupArn=arn",
		derive: func(s *step) object { return object{"Arn": s.arn() + ":*"} },
		read:   func(s *step) object { return findLogResource(s, "DescribeLogGroups", "logGroups", "logGroupName", nil) },
		create: func(s *step) { s.do("CreateLogGroup", s.tagged(s.p.Omit("RetentionInDays"))) },
		update: func(s *step) {
			if cmp.Or(s.p.Text("LogGroupClass"), "STANDARD") != cmp.Or(s.found.Text("logGroupClass"), "STANDARD") {
				s.fail("the class of a log group cannot change")
			}
			if s.changed("DeletionProtectionEnabled") {
				s.do("PutLogGroupDeletionProtection", object{"LogGroupIdentifier": s.name, "DeletionProtectionEnabled": s.p.Bool("DeletionProtectionEnabled")})
			}
			if s.p.Text("KmsKeyId") != s.found.Text("kmsKeyId") {
				s.putOrDelete("KmsKeyId", "AssociateKmsKey", "DisassociateKmsKey", s.p.Pick("LogGroupName"), s.p.Pick("KmsKeyId"))
			}
		},
		configure: setLogRetention, remove: removeLogGroup,
	}
}

// removeLogGroup only takes the stack's settings off a group that holds earlier output. The tags go last.
func removeLogGroup(s *step) {
	if s.note(noteAdopted) == "" {
		s.do("DeleteLogGroup", s.p.Pick("LogGroupName"))
		return
	}
	keys := object(s.tags()).Keys()
	s.old, s.p = s.p, s.p.Pick("LogGroupName LogGroupClass")
	s.kind.update(s)
	setLogRetention(s)
	if s.do("UntagResource", object{"ResourceArn": s.arn(), "TagKeys": keys}); s.err == nil {
		s.call.Warn(s.label() + " was not deleted, because it existed before the stack took it over.")
	}
}

func logStream() kind {
	return kind{
		api: logsAPI, createdBy: "CreateLogStream", properties: "LogGroupName! LogStreamName", replacedBy: "*",
		name: naming{path: "LogStreamName", maxLength: 512}, identity: "creationTime",
		read: func(s *step) object {
			return findLogResource(s, "DescribeLogStreams", "logStreams", "logStreamName", s.p.Pick("LogGroupName"))
		},
		remove: calls("DeleteLogStream", "LogGroupName LogStreamName"),
	}
}

func subscriptionFilter() kind {
	return kind{
		api: logsAPI, createdBy: "PutSubscriptionFilter", replacedBy: "LogGroupName",
		properties: "LogGroupName! FilterName FilterPattern! DestinationArn! RoleArn Distribution ApplyOnTransformedLogs EmitSystemFields FieldSelectionCriteria",
		name:       naming{path: "FilterName", maxLength: 512}, identity: "creationTime",
		content: func(s *step) object {
			return object{"filterPattern": s.p["FilterPattern"], "destinationArn": s.p["DestinationArn"]}
		},
		read: func(s *step) object {
			return findLogResource(s, "DescribeSubscriptionFilters", "subscriptionFilters", "filterName", s.p.Pick("LogGroupName"))
		},
		update: putAgain, remove: calls("DeleteSubscriptionFilter", "LogGroupName FilterName"),
	}
}

// logRetention does the work of the CDK's handler. It also applies to a group that exists, but deletes only its own.
func logRetention() kind {
	return kind{
		api: logsAPI, properties: "ServiceToken LogGroupName! LogGroupRegion RetentionInDays:int RemovalPolicy SdkRetry:any",
		name: naming{path: "LogGroupName"}, arn: "logs:log-group:", attributes: "LogGroupName=name",
		configure: func(s *step) {
			if region := s.p.Text("LogGroupRegion"); region != "" && region != s.call.Caller.Region {
				s.fail("LogGroupRegion must be the stack's region")
			}
			if findLogResource(s, "DescribeLogGroups", "logGroups", "logGroupName", nil) == nil {
				s.try("CreateLogGroup", object{"LogGroupName": s.name, "Tags": props.Tags{ownerTag: s.resource.Token}}, hasCode("AlreadyExists"))
			}
			setLogRetention(s)
		},
		remove: func(s *step) {
			if s.p.Text("RemovalPolicy") == "destroy" && s.listTags(logGroupTags(), s.arn())[ownerTag] == s.resource.Token {
				s.find("DeleteLogGroup", s.p.Pick("LogGroupName"))
			}
		},
	}
}
