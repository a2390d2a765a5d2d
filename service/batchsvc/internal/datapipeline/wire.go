package datapipeline

import (
	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/batchsvc/internal/datapipeline/definition"
)

func readTags(r *awsapi.Request) map[string]string {
	tags := map[string]string{}
	for _, tag := range r.List("tags") {
		tags[tag.Text("key")] = tag.Text("value")
	}
	return tags
}

func readDefinition(r *awsapi.Request) (d definition.Definition, _ error) {
	for _, in := range r.List("pipelineObjects") {
		o := definition.Object{ID: in.Text("id"), Name: in.Text("name")}
		for _, f := range in.List("fields") {
			if f.Has("refValue") && f.Text("stringValue") != "" {
				return d, invalid("The field %s of %s has both stringValue and refValue.", f.Text("key"), o.ID)
			}
			o.Fields = append(o.Fields, definition.Field{Key: f.Text("key"), Value: f.Text("stringValue") + f.Text("refValue"), Ref: f.Has("refValue")})
		}
		d.Objects = append(d.Objects, o)
	}
	for _, in := range r.List("parameterObjects") {
		d.Parameters = append(d.Parameters, definition.Object{ID: in.Text("id"), Fields: readTexts(in, "attributes", "key")})
	}
	d.Values = readTexts(r.Struct, "parameterValues", "id")
	return d, nil
}

// readTexts reads a list whose elements have the members keyName and stringValue.
func readTexts(in shape.Struct, name, keyName string) (fields definition.Fields) {
	for _, f := range in.List(name) {
		fields = append(fields, definition.Field{Key: f.Text(keyName), Value: f.Text("stringValue")})
	}
	return fields
}

func writeFields(o shape.Out, name, keyName string, fields definition.Fields) {
	shapes.WriteList(o, name, fields, func(o shape.Out, f definition.Field) {
		if o.Text(keyName, f.Key); f.Ref {
			o.Text("refValue", f.Value)
		} else {
			o.Text("stringValue", f.Value)
		}
	})
}

func writeObjects(o shape.Out, objects []definition.Object) {
	shapes.WriteList(o, "pipelineObjects", objects, func(o shape.Out, object definition.Object) {
		o.Text("id", object.ID)
		o.Text("name", object.Name)
		writeFields(o, "fields", "key", object.Fields)
	})
}

func writeMarker(o shape.Out, marker string) {
	shapes.WriteText(o, "marker", marker)
	o.Bool("hasMoreResults", marker != "")
}

func validationReply(g *definition.Graph) shape.Reply {
	return func(o shape.Out) {
		write := func(name, textsName string, problems []definition.Problem) {
			shapes.WriteList(o, name, problems, func(o shape.Out, p definition.Problem) {
				o.Text("id", p.ID)
				o.Texts(textsName, p.Text)
			})
		}
		write("validationErrors", "errors", g.Errors)
		write("validationWarnings", "warnings", g.Warnings)
		o.Bool("errored", len(g.Errors) > 0)
	}
}
