package firehose

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/json11"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/stream"
)

var (
	newDestination     = shapes.Structure("Destination", withOptionalBuckets(destinationMembers(false))...)
	changedDestination = shapes.Structure("Destination", destinationMembers(true)...)
)

// withOptionalBuckets lets a document leave out the S3Configuration that AWS's model requires, so that
// the cluster keeps the dead letters. Definition.Check rejects the destinations that need a bucket.
func withOptionalBuckets(destinations []shape.Member) []shape.Member {
	for _, d := range destinations {
		at := d.Shape.Index([]byte("S3Configuration"))
		if at < 0 {
			continue
		}
		bucket := &d.Shape.Members[at]
		if bucket.Required = false; d.Name == "Redshift"+configurationEnd { // it also has the BufferingHints
			bucket.Shape = shapes.Structure(bucket.Shape.Name, s3Members(true)...)
		}
	}
	return destinations
}

// Configure changes a definition to what a JSON document says, for those who do not come
// through this API. The document has the one member of CreateDeliveryStream, or of
// UpdateDestination, that has the destination.
func Configure(d *definition.Definition, document []byte, update bool) error {
	r, err := parse(document, update)
	if err != nil {
		return err
	}
	if update {
		err = change(d, r)
	} else {
		err = create(d, r)
	}
	if own := new(awsapi.Error); errors.As(err, &own) {
		return stream.Errorf(stream.CodeInvalidArgument, "%s", own.Message)
	}
	return err
}

func parse(document []byte, update bool) (*awsapi.Request, error) {
	input := newDestination
	if update {
		input = changedDestination
	}
	// Decode unescapes strings in place, and the document is read again below.
	v, mismatch, err := json11.Decode(bytes.Clone(document), input, new(shape.Arena))
	if err != nil {
		return nil, stream.Errorf(stream.CodeInvalidArgument, "the destination configuration is not valid JSON: %v", err)
	}
	if mismatch = cmp.Or(misfit(document, input), mismatch); mismatch == "" {
		mismatch = shape.Validate(input, v, "")
	}
	if mismatch != "" {
		return nil, stream.Errorf(stream.CodeInvalidArgument, "invalid destination configuration: %s", mismatch)
	}
	return &awsapi.Request{Struct: shape.StructOf(input, v)}, nil
}

// Schema is the table that such a document has the columns read of, an ARN, and the action that
// this is; "" for none. The table is in the catalogue of a realm.
func Schema(of stream.Realm, document []byte, update bool) (action, table string, err error) {
	r, err := parse(document, update)
	if err != nil {
		return "", "", err
	}
	end := configurationEnd
	if update {
		end = updateEnd
	}
	r.Caller.Realm = of
	for _, right := range schemaRights(r, end) {
		return right.Action, right.Resource, nil
	}
	return "", "", nil
}

// Describe is the destination of a definition as the API tells of it, without its secrets.
func Describe(d *definition.Definition) string {
	const longest = 1 << 20 // far more than any description has
	e := json11.NewEncoder(nil, longest)
	e.Encode(func(o shape.Out) { describeDestination(o, d) })
	return string(e.Bytes)
}

func describeDestination(o shape.Out, d *definition.Definition) {
	for _, k := range kinds {
		if k.is(d) {
			o.Struct(k.name+descriptionEnd, func(o shape.Out) { k.describe(o, d) })
		}
	}
}

// misfit names the first member of a document that s does not have, or whose value has the wrong
// type. The AWS protocol has to ignore unknown members, because clients may be newer; in a
// hand-written document they are misspellings.
func misfit(document []byte, s *shape.Shape) string {
	var v any
	d := json.NewDecoder(bytes.NewReader(document))
	d.UseNumber()
	if err := d.Decode(&v); err != nil {
		return err.Error()
	}
	return misfitIn(v, s, s.Name)
}

// misfitIn checks v, the value of the named member.
func misfitIn(v any, s *shape.Shape, member string) string {
	object, isObject := v.(map[string]any)
	list, isList := v.([]any)
	switch {
	case isObject && (s.Kind == shape.Structure || s.Kind == shape.Map):
		for _, name := range slices.Sorted(maps.Keys(object)) {
			inner := s.Element
			if s.Kind == shape.Structure {
				i := s.Index([]byte(name))
				if i < 0 {
					return fmt.Sprintf("%s has no member %.100q", s.Name, name)
				}
				if inner = s.Members[i].Shape; s.Members[i].Missing {
					continue // its shape is not described; built rejects it as unavailable
				}
			}
			if said := misfitIn(object[name], inner, name); said != "" {
				return said
			}
		}
	case isList && s.Kind == shape.List:
		for _, e := range list {
			if said := misfitIn(e, s.Element, "an element of "+member); said != "" {
				return said
			}
		}
	default:
		text, _ := json.Marshal(v) // it was decoded from JSON
		if _, mismatch, _ := json11.Decode(text, s, new(shape.Arena)); mismatch != "" {
			return fmt.Sprintf("%.100s must be of type %s: %s", member, s.Kind, mismatch)
		}
	}
	return ""
}
