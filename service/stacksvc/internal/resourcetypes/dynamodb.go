package resourcetypes

import (
	"cmp"

	"github.com/runnel-io/runnel/internal/aws/unkept"
	"github.com/runnel-io/runnel/service/stacksvc/internal/resourcetypes/internal/props"
)

func dynamoTable() kind {
	return kind{
		api: "DynamoDB_20120810", createdBy: "CreateTable",
		properties: `TableName -StreamSpecification SSESpecification{SSEEnabled!:bool SSEType KMSMasterKeyId}
			TimeToLiveSpecification{AttributeName Enabled!:bool} KinesisStreamSpecification{StreamArn! ApproximateCreationDateTimePrecision}
			PointInTimeRecoverySpecification{PointInTimeRecoveryEnabled:bool RecoveryPeriodInDays:int}` + tagList + "*",
		inert: "ContributorInsightsSpecification", replacedBy: "KeySchema",
		name: naming{path: "TableName", maxLength: 255}, arn: "dynamodb:table/", attributes: "Arn=arn", status: "TableStatus IndexStatus",
		check: func(c *checker) {
			const recovery = "PointInTimeRecoverySpecification.PointInTimeRecoveryEnabled"
			c.promiseIf(c.p.Bool(recovery), recovery, unkept.TableRecovery)
			c.promiseIf(c.lacksKeyRing && c.p.Bool("SSESpecification.SSEEnabled"), "SSESpecification", unkept.TableEncryption)
		},
		tags: &tagging{list: "ListTagsOfResource"},
		read: func(s *step) object {
			table := s.find("DescribeTable", s.p.Pick("TableName")).Object("Table")
			for _, index := range table.Objects("GlobalSecondaryIndexes") {
				if index.Text("IndexStatus") != "ACTIVE" {
					table["IndexStatus"] = index["IndexStatus"]
				}
			}
			return table
		},
		create: func(s *step) {
			s.do("CreateTable", s.tagged(tableInput(s.p.Omit("TimeToLiveSpecification KinesisStreamSpecification PointInTimeRecoverySpecification"))))
		},
		update: updateTable, configure: configureTable, remove: calls("DeleteTable", "TableName"),
	}
}

func tableInput(p object) object {
	if sse := p.Object("SSESpecification"); sse != nil {
		return p.With(object{"SSESpecification": sse.Omit("SSEEnabled").With(object{"Enabled": sse["SSEEnabled"]})})
	}
	return p
}

func updateTable(s *step) {
	const indexes, capacity = "GlobalSecondaryIndexes", "ProvisionedThroughput OnDemandThroughput WarmThroughput"
	table := s.p.Pick("TableName")
	changeIndex := func(action string, index, others object) {
		s.change("UpdateTable", table.With(others).With(object{"GlobalSecondaryIndexUpdates": []any{object{action: index}}}))
	}
	checkTableLayout(s)
	for _, index := range s.old.Objects(indexes) {
		if sameIndex(s.p, indexes, index) == nil && sameIndex(s.found, indexes, index) != nil {
			changeIndex("Delete", index.Pick("IndexName"), nil)
		}
	}
	defaults := object{
		"BillingMode": "PROVISIONED", "TableClass": "STANDARD", "DeletionProtectionEnabled": false, "SSESpecification": object{"SSEEnabled": false},
		"OnDemandThroughput": object{"MaxReadRequestUnits": -1, "MaxWriteRequestUnits": -1},
	}
	input := tableInput(s.changes(defaults).Pick("BillingMode TableClass DeletionProtectionEnabled SSESpecification " + capacity))
	if props.Contains(s.found, input.Pick("ProvisionedThroughput")) { // the API rejects an unchanged capacity
		input = input.Omit("ProvisionedThroughput")
	}
	for _, index := range s.p.Objects(indexes) {
		wanted := index.Reset(sameIndex(s.old, indexes, index), defaults).Pick("IndexName " + capacity)
		if current := sameIndex(s.found, indexes, index); current != nil && !props.Contains(current, wanted) {
			input["GlobalSecondaryIndexUpdates"] = append(input.List("GlobalSecondaryIndexUpdates"), object{"Update": wanted})
		}
	}
	if input.Text("BillingMode") == cmp.Or(s.found.Text("BillingModeSummary.BillingMode"), "PROVISIONED") {
		input = input.Omit("BillingMode")
	}
	if len(input) > 0 {
		s.change("UpdateTable", table.With(input))
	}
	for _, index := range s.p.Objects(indexes) {
		if sameIndex(s.found, indexes, index) == nil {
			changeIndex("Create", index, s.p.Pick("AttributeDefinitions"))
		}
	}
}

func sameIndex(table object, list string, index object) object {
	return props.Find(table.Objects(list), "IndexName", index.Text("IndexName"))
}

// checkTableLayout rejects changes that no operation can make. A replacement would lose the items.
func checkTableLayout(s *step) {
	const local = "LocalSecondaryIndexes"
	if len(s.p.List(local)) != len(s.found.List(local)) {
		s.fail("%s cannot be added to or removed from an existing table", local)
	}
	for _, list := range []string{local, "GlobalSecondaryIndexes"} {
		for _, index := range s.p.Objects(list) {
			if current := sameIndex(s.found, list, index); (current != nil || list == local) && !props.Contains(current, index.Pick("KeySchema Projection")) {
				s.fail("the keys and projection of index %s cannot change; add a global index with another name", index["IndexName"])
			}
		}
	}
	for _, attribute := range s.p.Objects("AttributeDefinitions") {
		current := props.Find(s.found.Objects("AttributeDefinitions"), "AttributeName", attribute.Text("AttributeName"))
		if current != nil && !props.Contains(current, attribute) {
			s.fail("the type of the key attribute %s cannot change", attribute["AttributeName"])
		}
	}
}

func configureTable(s *step) {
	const ttl, recovery = "TimeToLiveSpecification", "PointInTimeRecoverySpecification"
	table := s.p.Pick("TableName")
	if s.changed(recovery) {
		s.do("UpdateContinuousBackups", table.With(object{recovery: object{"PointInTimeRecoveryEnabled": false}.With(s.p.Object(recovery))}))
	}
	if s.changed("KinesisStreamSpecification") {
		configureCapture(s, table, s.p.Object("KinesisStreamSpecification"))
	}
	if s.changed(ttl) {
		current, wanted := s.do("DescribeTimeToLive", table).Object("TimeToLiveDescription"), s.p.Object(ttl)
		enabled := current.Text("TimeToLiveStatus") == "ENABLED"
		if enabled && (!wanted.Bool("Enabled") || wanted["AttributeName"] != current["AttributeName"]) {
			s.do("UpdateTimeToLive", table.With(object{ttl: object{"Enabled": false, "AttributeName": current["AttributeName"]}}))
			enabled = false
		}
		if !enabled && wanted.Bool("Enabled") {
			s.do("UpdateTimeToLive", table.With(object{ttl: wanted}))
		}
	}
}

func configureCapture(s *step, table, wanted object) {
	const precision = "ApproximateCreationDateTimePrecision"
	current := props.Find(s.do("DescribeKinesisStreamingDestination", table).Objects("KinesisDataStreamDestinations"), "DestinationStatus", "ACTIVE")
	if current != nil && current["StreamArn"] != wanted["StreamArn"] {
		s.do("DisableKinesisStreamingDestination", table.With(current.Pick("StreamArn")))
		current = nil
	}
	target, unit := table.With(wanted.Pick("StreamArn")), cmp.Or(wanted.Text(precision), "MILLISECOND")
	switch {
	case wanted == nil:
	case current == nil:
		s.do("EnableKinesisStreamingDestination", target.With(object{"EnableKinesisStreamingConfiguration": wanted.Pick(precision)}))
	case cmp.Or(current.Text(precision), "MILLISECOND") != unit:
		s.do("UpdateKinesisStreamingDestination", target.With(object{"UpdateKinesisStreamingConfiguration": object{precision: unit}}))
	}
}
