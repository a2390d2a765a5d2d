package firehose

import (
	"strings"

	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/delivery/definition"
)

const (
	failedData = "FailedDataOnly"
	allData    = "AllData"
)

var (
	endpointURL          = shapes.Matching(1, 1000, shape.Regexp(`https?://.*`, "https://example.com/in", "example.com"))
	requestConfiguration = shapes.Structure("HttpEndpointRequestConfiguration",
		shapes.Optional("ContentEncoding", shapes.Enum("NONE", "GZIP"), "request compression"),
		shapes.Optional("CommonAttributes", shapes.List(shapes.Structure("HttpEndpointCommonAttribute",
			shapes.Required("AttributeName", shapes.Text(1, 256), "its name"),
			shapes.Required("AttributeValue", shapes.Text(0, 1024), "its value"),
		), 0, 50), "attributes sent with every request"),
	)
)

func isHTTP(d *definition.Definition) bool { return d.HTTP != nil }

func httpMembers(update bool) []shape.Member {
	return append([]shape.Member{
		demand(update)("EndpointConfiguration", shapes.Structure("HttpEndpointConfiguration",
			shapes.Required("Url", endpointURL, "the endpoint's URL; AWS accepts only https. The CLI and gRPC describe it without its query"),
			shapes.Optional("Name", shapes.Text(0, 256), "stored and returned. It may be empty, which is what Terraform sends for no name"),
			shapes.Optional("AccessKey", shapes.Text(0, 4096), "sent with every request; never returned"),
		), "the server"),
		shapes.Optional("RequestConfiguration", requestConfiguration, "request encoding and attributes"),
		shapes.Optional("SecretsManagerConfiguration", storedSecret, "a secret that contains api_key, instead of AccessKey"),
	}, commonMembers(update, 64, 900, failedData, allData)...)
}

func applyHTTP(d *definition.Definition, r shape.Struct) error {
	if d.HTTP == nil {
		d.HTTP = &definition.HTTP{Common: definition.Common{BufferMiB: 5, BufferSec: 300, RetrySec: 300}}
	}
	to := d.HTTP
	if e := r.Inner("EndpointConfiguration"); r.Has("EndpointConfiguration") {
		if e.Text("Url") != shown(to.URL) { // who sends back what he was told changes nothing
			to.URL = e.Text("Url")
		}
		to.Name, to.AccessKey = e.Text("Name"), definition.Secret(e.Text("AccessKey"))
	}
	if c := r.Inner("RequestConfiguration"); r.Has("RequestConfiguration") {
		to.Gzip, to.Attributes = c.Text("ContentEncoding") == "GZIP", nil
		for _, a := range c.List("CommonAttributes") {
			to.Attributes = append(to.Attributes, definition.Attribute{Name: a.Text("AttributeName"), Value: a.Text("AttributeValue")})
		}
	}
	applySecret(&to.Kept, r)
	return applyCommon(d, &to.Common, r, allData)
}

// shown is a URL without its query, which some servers have keys in.
func shown(text string) string {
	if before, _, has := strings.Cut(text, "?"); has {
		return before + "?hidden"
	}
	return text
}

func describeHTTP(o shape.Out, d *definition.Definition) { describeEndpoint(o, d, shown(d.HTTP.URL)) }

// describeEndpoint writes the description of an HTTP endpoint with the given URL.
func describeEndpoint(o shape.Out, d *definition.Definition, url string) {
	to := d.HTTP
	o.Struct("EndpointConfiguration", func(o shape.Out) {
		o.Text("Url", url)
		shapes.WriteText(o, "Name", to.Name)
	})
	o.Struct("RequestConfiguration", func(o shape.Out) {
		encoding := "NONE"
		if to.Gzip {
			encoding = "GZIP"
		}
		o.Text("ContentEncoding", encoding)
		shapes.WriteList(o, "CommonAttributes", to.Attributes, func(o shape.Out, a definition.Attribute) {
			o.Text("AttributeName", a.Name)
			o.Text("AttributeValue", a.Value)
		})
	})
	describeSecret(o, &to.Kept)
	describeCommon(o, d, &to.Common, failedData, allData)
}
