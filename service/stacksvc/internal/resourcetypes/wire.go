package resourcetypes

import (
	"bytes"
	"crypto/md5"
	"encoding/base64"
	"encoding/xml"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/service/internal/awscall"
	"github.com/runnel-io/runnel/service/stacksvc/internal/resourcetypes/internal/props"
)

// This file encodes untyped inputs and decodes untyped outputs in each of AWS's protocols, so that
// resource types call every operation in the same way.

// encodeInput fills in the input of call. It rejects members that the operation would ignore.
func encodeInput(call *awscall.Call, op awscall.Description, input props.Object) error {
	call.Params, call.Header = url.Values{}, http.Header{}
	if op.Input != nil {
		converted, findings := props.Convert(input, op.Input)
		if err := props.Error(findings); err != nil {
			return err
		}
		input = converted
	}
	switch op.Protocol {
	case awsapi.Query:
		call.Params = queryForm(input)
	case awsapi.RESTXML:
		encodeS3(call, input)
	case awsapi.RESTJSON:
		hasBody := strings.HasPrefix(op.Route, "P") // POST, PUT or PATCH
		for name := range input {
			if !hasBody || name == "Qualifier" || strings.Contains(op.Route, "{"+name+"}") {
				call.Params[name] = input.Texts(name)
				input = input.Omit(name)
			}
		}
		if hasBody {
			call.Input = input
		}
	default:
		call.Input = input
	}
	return nil
}

// queryForm returns input as the parameters of the Query protocol.
func queryForm(input props.Object) url.Values {
	form := url.Values{}
	var add func(name string, v any)
	add = func(name string, v any) {
		if list, _ := v.([]any); len(list) > 0 {
			for i, xmlElement := range list {
				add(name+".member."+strconv.Itoa(i+1), xmlElement)
			}
		} else if o := props.AsObject(v); o != nil {
			for key, member := range o {
				add(name+"."+key, member)
			}
		} else if v != nil {
			form.Set(strings.TrimPrefix(name, "."), props.Text(v))
		}
	}
	add("", input)
	return form
}

// encodeS3 sends an object as the XML body, a []byte as the raw body, and scalars as headers or parameters.
func encodeS3(call *awscall.Call, input props.Object) {
	var body bytes.Buffer
	for name, v := range input {
		switch raw, isRaw := v.([]byte); {
		case v == nil:
		case isRaw:
			body.Write(raw)
		case props.AsObject(v) != nil:
			writeXML(&body, name, v)
		case strings.HasPrefix(name, "x-amz-"):
			call.Header.Set(name, props.Text(v))
		default:
			call.Params.Set(name, props.Text(v))
		}
	}
	if body.Len() > 0 {
		sum := md5.Sum(body.Bytes())
		call.Input = body.Bytes()
		call.Header.Set("Content-MD5", base64.StdEncoding.EncodeToString(sum[:]))
	}
}

// writeXML repeats the element for each item of a list. Names come from schemas, so they need no escaping.
func writeXML(b *bytes.Buffer, name string, v any) {
	if list, ok := v.([]any); ok || v == nil {
		for _, item := range list {
			writeXML(b, name, item)
		}
		return
	}
	b.WriteString("<" + name + ">")
	o := props.AsObject(v)
	for _, key := range o.Keys() {
		writeXML(b, key, o[key])
	}
	_ = xml.EscapeText(b, []byte(props.Text(v))) // a buffer does not fail
	b.WriteString("</" + name + ">")
}

// decodeOutput returns the output in a response's body, which is JSON, XML or empty.
func decodeOutput(operation string, body []byte) (props.Object, error) {
	switch body = bytes.TrimSpace(body); {
	case len(body) == 0:
		return props.Object{}, nil
	case body[0] != '<':
		if output := props.Decode(string(body)); output != nil {
			return output, nil
		}
		return nil, errors.New("the response is neither JSON nor XML")
	}
	var root xmlElement
	err := xml.Unmarshal(body, &root)
	if i := slices.IndexFunc(root.Children, func(e xmlElement) bool { return e.XMLName.Local == operation+"Result" }); i >= 0 {
		root = root.Children[i]
	}
	return root.object(), err
}

type xmlElement struct {
	XMLName  xml.Name
	Text     string       `xml:",chardata"`
	Children []xmlElement `xml:",any"`
}

func (e xmlElement) object() props.Object {
	o := props.Object{}
	for _, child := range e.Children {
		name, v := child.XMLName.Local, any(child.Text)
		if len(child.Children) > 0 {
			v = child.object()
		}
		if o[name] != nil {
			v = append(o.List(name), v)
		}
		o[name] = v
	}
	return o
}

// messagingForm is like queryForm for the API "sqs" or "sns", which have their own encodings of attributes and tags.
func messagingForm(api string, input props.Object) url.Values {
	out := input.Omit("Attributes Tags TagKeys")
	number := func(prefix string, list []any) {
		for i, item := range list {
			out[prefix+"."+strconv.Itoa(i+1)] = item
		}
	}
	attributes := props.Tags(input.Object("Attributes"))
	tags, _ := input["Tags"].(props.Tags)
	if api == "sqs" {
		number("Attribute", attributes.Pairs("Name", "Value"))
		number("Tag", tags.Pairs("Key", "Value"))
		number("TagKey", input.List("TagKeys"))
	} else {
		number("Attributes.entry", attributes.Pairs("key", "value"))
		number("Tags.member", tags.Pairs("Key", "Value"))
		number("TagKeys.member", input.List("TagKeys"))
	}
	return queryForm(out)
}
