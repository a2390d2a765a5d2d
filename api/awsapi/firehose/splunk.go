package firehose

import (
	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/delivery/definition"
)

const (
	failedEvents = "FailedEventsOnly"
	allEvents    = "AllEvents"
	rawEndpoint  = "Raw"
	eventsOnly   = "Event"
)

func isSplunk(d *definition.Definition) bool { return d.Splunk != nil }

func splunkMembers(update bool) []shape.Member {
	return append([]shape.Member{
		demand(update)("HECEndpoint", shapes.Text(0, 2048), "the collector's URL, such as https://host:8088"),
		demand(update)("HECEndpointType", shapes.Enum(rawEndpoint, eventsOnly), "Raw for any data, Event for Splunk's JSON event format"),
		shapes.Optional("HECToken", shapes.Text(0, 2048), "required unless a secret is used; indexer acknowledgement must be enabled for it. DescribeDeliveryStream returns it, the CLI and gRPC do not"),
		shapes.Optional("HECAcknowledgmentTimeoutInSeconds", shapes.Integer(180, 600), "how long to wait for Splunk to index records; 180 by default"),
		shapes.Optional("SecretsManagerConfiguration", storedSecret, "a secret that contains hec_token, instead of HECToken"),
	}, commonMembers(update, 5, 60, failedEvents, allEvents)...)
}

func applySplunk(d *definition.Definition, r shape.Struct) error {
	if d.Splunk == nil {
		d.Splunk = &definition.Splunk{AckSec: 180, Common: definition.Common{BufferMiB: 5, BufferSec: 60, RetrySec: 300}}
	}
	to := d.Splunk
	applySecret(&to.Kept, r)
	if r.Inner("SecretsManagerConfiguration").Bool("Enabled") && !r.Has("HECToken") {
		to.Token = "" // the secret replaces it
	}
	if r.Has("HECEndpoint") {
		if to.Token != "" && !r.Has("HECToken") && !sameServer(to.URL, r.Text("HECEndpoint")) {
			return awsapi.InvalidArgument("HECToken must be provided again when HECEndpoint names another server.")
		}
		to.URL = r.Text("HECEndpoint")
	}
	if r.Has("HECEndpointType") {
		to.Events = r.Text("HECEndpointType") == eventsOnly
	}
	shapes.ReadText(r, "HECToken", &to.Token)
	to.AckSec = int(r.Int("HECAcknowledgmentTimeoutInSeconds", int64(to.AckSec)))
	return applyCommon(d, &to.Common, r, allEvents)
}

func describeSplunk(o shape.Out, d *definition.Definition) {
	to := d.Splunk
	o.Text("HECEndpoint", to.URL)
	kind := rawEndpoint
	if to.Events {
		kind = eventsOnly
	}
	o.Text("HECEndpointType", kind)
	o.Int("HECAcknowledgmentTimeoutInSeconds", int64(to.AckSec))
	describeSecret(o, &to.Kept)
	describeCommon(o, d, &to.Common, failedEvents, allEvents)
}
