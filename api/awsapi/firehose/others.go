package firehose

import (
	"slices"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/delivery/definition"
)

// Destinations that Firehose does not have, in words like its own.

func isKafka(d *definition.Definition) bool { return d.Kafka != nil }

func kafkaMembers(update bool) []shape.Member {
	return append([]shape.Member{
		demand(update)("BootstrapServers", anyText, "comma-separated list of host:port"),
		demand(update)("TopicName", shapes.Text(1, 249), "the topic"),
		shapes.Optional("CompressionType", shapes.Enum(definition.KafkaCompressions...), "batch compression"),
		shapes.Optional("TLS", boolean, "connect with TLS, using the certificate authorities that the node trusts"),
		shapes.Optional("SASLMechanism", shapes.Enum(definition.KafkaMechanisms...), "the SASL authentication mechanism"),
		shapes.Optional("Username", anyText, "the SASL user name"),
		shapes.Optional("Password", anyText, "never returned"),
	}, commonMembers(update, 16, 900, failedData, allData)...)
}

func applyKafka(d *definition.Definition, r shape.Struct) error {
	if d.Kafka == nil {
		d.Kafka = &definition.Kafka{Common: definition.Common{BufferMiB: 1, BufferSec: 1, RetrySec: 300}}
	}
	to, old := d.Kafka, *d.Kafka
	if r.Has("BootstrapServers") {
		to.Servers = strings.Split(strings.ReplaceAll(r.Text("BootstrapServers"), " ", ""), ",")
	}
	shapes.ReadBool(r, "TLS", &to.TLS)
	newServer := slices.ContainsFunc(to.Servers, func(s string) bool { return !slices.Contains(old.Servers, s) })
	if r.Has("Password") {
		to.Password = definition.Secret(r.Text("Password"))
	} else if to.Password != "" && (newServer || old.TLS && !to.TLS) {
		return awsapi.InvalidArgument("Password must be provided again when BootstrapServers names another server or TLS is turned off.")
	}
	shapes.ReadText(r, "TopicName", &to.Topic)
	shapes.ReadText(r, "CompressionType", &to.Compression)
	shapes.ReadText(r, "SASLMechanism", &to.Mechanism)
	shapes.ReadText(r, "Username", &to.User)
	return applyCommon(d, &to.Common, r, allData)
}

// describeTexts writes members that are not empty: names and values in turn.
func describeTexts(o shape.Out, members ...string) {
	for i := 0; i+1 < len(members); i += 2 {
		shapes.WriteText(o, members[i], members[i+1])
	}
}

func describeKafka(o shape.Out, d *definition.Definition) {
	to := d.Kafka
	describeTexts(o, "BootstrapServers", strings.Join(to.Servers, ","), "TopicName", to.Topic, "CompressionType", to.Compression)
	o.Bool("TLS", to.TLS)
	describeTexts(o, "SASLMechanism", to.Mechanism, "Username", to.User)
	describeCommon(o, d, &to.Common, failedData, allData)
}

func isStream(d *definition.Definition) bool { return d.Stream != nil }

func streamMembers(update bool) []shape.Member {
	return append([]shape.Member{
		demand(update)("Endpoint", anyText, "host:port of the target cluster's gRPC API, or the URL of a Kinesis endpoint"),
		demand(update)("StreamName", anyText, "the target stream"),
		shapes.Optional("TLS", boolean, "connect with TLS, using the certificate authorities that the node trusts"),
		shapes.Optional("AccessKeyId", anyText, "an access key of the target cluster"),
		shapes.Optional("SecretAccessKey", anyText, "never returned"),
	}, commonMembers(update, 16, 900, failedData, allData)...)
}

func applyStream(d *definition.Definition, r shape.Struct) error {
	if d.Stream == nil {
		d.Stream = &definition.Stream{Common: definition.Common{BufferMiB: 1, BufferSec: 1, RetrySec: 300}}
	}
	to, old := d.Stream, *d.Stream
	shapes.ReadBool(r, "TLS", &to.TLS)
	shapes.ReadText(r, "Endpoint", &to.Endpoint)
	shapes.ReadText(r, "StreamName", &to.Name)
	shapes.ReadText(r, "AccessKeyId", &to.KeyID)
	if r.Has("SecretAccessKey") {
		to.Key = definition.Secret(r.Text("SecretAccessKey"))
	} else if to.Key != "" && (to.Endpoint != old.Endpoint || old.TLS && !to.TLS) { // a server can replay the signatures that it gets
		return awsapi.InvalidArgument("SecretAccessKey must be provided again when Endpoint names another server or TLS is turned off.")
	}
	return applyCommon(d, &to.Common, r, allData)
}

func describeStream(o shape.Out, d *definition.Definition) {
	to := d.Stream
	describeTexts(o, "Endpoint", to.Endpoint, "StreamName", to.Name)
	o.Bool("TLS", to.TLS)
	describeTexts(o, "AccessKeyId", to.KeyID)
	describeCommon(o, d, &to.Common, failedData, allData)
}
