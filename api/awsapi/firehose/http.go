package firehose

import (
	"strings"

	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/delivery/definition"
)

const (
	failedData = "FailedDataOnly"
	allData    = "AllData"
)

var (
	endpointURL = &shape.Shape{
		Kind: shape.String, Name: "HttpEndpointUrl", Bounds: shape.Between(1, 1000), Pattern: shape.Regexp(`https?://.*`, "https://example.com/in", "example.com"),
	}
	requestConfiguration = input("HttpEndpointRequestConfiguration",
		optional("ContentEncoding", enum("ContentEncoding", "NONE", "GZIP"), "request compression"),
		optional("CommonAttributes", &shape.Shape{Kind: shape.List, Name: "HttpEndpointCommonAttributesList", Bounds: shape.Between(0, 50), Element: input("HttpEndpointCommonAttribute",
			required("AttributeName", text("HttpEndpointAttributeName", 1, 256), "its name"),
			required("AttributeValue", text("HttpEndpointAttributeValue", 0, 1024), "its value"),
		)}, "attributes sent with every request"),
	)
)

func isHTTP(d *definition.Definition) bool { return d.HTTP != nil }

func httpMembers(update bool) []shape.Member {
	return append([]shape.Member{
		demand(update)("EndpointConfiguration", input("HttpEndpointConfiguration",
			required("Url", endpointURL, "the endpoint's URL; AWS accepts only https. The CLI and gRPC describe it without its query"),
			optional("Name", text("HttpEndpointName", 0, 256), "stored and returned. It may be empty, which is what Terraform sends for no name"),
			optional("AccessKey", text("HttpEndpointAccessKey", 0, 4096), "sent with every request; never returned"),
		), "the server"),
		optional("RequestConfiguration", requestConfiguration, "request encoding and attributes"),
		optional("SecretsManagerConfiguration", storedSecret, "a secret that contains api_key, instead of AccessKey"),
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
		if to.Name != "" {
			o.Text("Name", to.Name)
		}
	})
	o.Struct("RequestConfiguration", func(o shape.Out) {
		encoding := "NONE"
		if to.Gzip {
			encoding = "GZIP"
		}
		o.Text("ContentEncoding", encoding)
		o.List("CommonAttributes", func(o shape.Out) {
			for _, a := range to.Attributes {
				o.Item(func(o shape.Out) {
					o.Text("AttributeName", a.Name)
					o.Text("AttributeValue", a.Value)
				})
			}
		})
	})
	describeSecret(o, &to.Kept)
	describeCommon(o, d, &to.Common, failedData, allData)
}
