package firehose

import (
	"strings"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/delivery/definition"
)

// kind is a destination in the words of the API. Its members are called after it:
// NAMEDestinationConfiguration, NAMEDestinationUpdate and NAMEDestinationDescription.
type kind struct {
	name string
	doc  string
	// members are those of a configuration, or of an update, in which none is required.
	members func(update bool) []shape.Member
	// is tells whether a delivery stream has this destination.
	is func(d *definition.Definition) bool
	// apply changes a definition to what a configuration or an update says.
	apply func(d *definition.Definition, r shape.Struct) error
	// describe writes the members of a description.
	describe func(o shape.Out, d *definition.Definition)
}

// kinds are all destinations. Firehose has two descriptions of a bucket.
var kinds = []kind{
	{"S3", "a bucket, in the deprecated format of 2015", s3Members, isS3, applyS3, describeS3},
	{"ExtendedS3", "a bucket", extendedMembers, isS3, applyExtended, describeExtended},
	{"HttpEndpoint", "an HTTP endpoint that implements Firehose's delivery protocol", httpMembers, isHTTP, applyHTTP, describeHTTP},
	{"Kafka", "an Apache Kafka topic; Runnel extension", kafkaMembers, isKafka, applyKafka, describeKafka},
	{"Stream", "a Runnel stream; Runnel extension", streamMembers, isStream, applyStream, describeStream},
	searchKind(definition.Elasticsearch, "an Elasticsearch index"),
	searchKind(definition.OpenSearch, "an OpenSearch index"),
	searchKind(definition.OpenSearchServerless, "an OpenSearch Serverless index, which has fewer options"),
	{"Splunk", "a Splunk HTTP Event Collector", splunkMembers, isSplunk, applySplunk, describeSplunk},
	{"Redshift", "a Redshift or PostgreSQL table", redshiftMembers, isRedshift, applyRedshift, describeRedshift},
	{"Iceberg", "Apache Iceberg tables", icebergMembers, isIceberg, applyIceberg, describeIceberg},
}

// missingKinds are those that are not built.
var missingKinds = []string{
	"Snowflake",
}

// Ends of the names of members.
const (
	configurationEnd = "DestinationConfiguration"
	updateEnd        = "DestinationUpdate"
	descriptionEnd   = "DestinationDescription"
)

// destinationMembers are those of all destinations.
func destinationMembers(update bool) (members []shape.Member) {
	end := configurationEnd
	if update {
		end = updateEnd
	}
	for _, k := range kinds {
		members = append(members, shapes.Optional(k.name+end, shapes.Structure(k.name+end, k.members(update)...), k.doc))
	}
	for _, name := range missingKinds {
		members = append(members, missing(name+end))
	}
	return members
}

// destinationOf finds the one destination of a request, and what it says.
func destinationOf(r *awsapi.Request, end, fault string) (found *kind, said shape.Struct, err error) {
	if path := shapes.FindUnsupported(r.Struct, isEmpty); path != nil {
		return nil, said, unavailable(strings.Join(path, "."))
	}
	for i := range kinds {
		if !r.Has(kinds[i].name + end) {
			continue
		}
		if found != nil {
			return nil, said, awsapi.InvalidArgument(fault)
		}
		found, said = &kinds[i], r.Inner(kinds[i].name+end)
	}
	if found == nil {
		err = awsapi.InvalidArgument(fault)
	}
	return found, said, err
}

// demand is required, or optional in an update.
func demand(update bool) func(name string, s *shape.Shape, doc string) shape.Member {
	if update {
		return shapes.Optional
	}
	return shapes.Required
}
