package analytics

import (
	"slices"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/format"
)

func (f form) outputShape() *shape.Shape {
	return structure(
		f.id("OutputId"),
		f.sqlName("Name", "the in-application stream, or error_stream; case-sensitive"),
		f.optional("KinesisStreamsOutput", f.resourceShape(), "a stream as the destination"),
		f.optional("KinesisFirehoseOutput", f.resourceShape(), "a delivery stream as the destination"),
		f.optional("LambdaOutput", f.resourceShape(), "a function as the destination"),
		f.needed("DestinationSchema", structure(shapes.Required("RecordFormatType", formatShape, "the format of the records")), "maps rows to records"))
}

func outputIndex(v shape.Struct, d *app.Definition) (int, error) {
	id := v.Text("OutputId")
	if i := slices.IndexFunc(d.Outputs, func(o app.Output) bool { return o.ID == id }); i >= 0 {
		return i, nil
	}
	return 0, unknownID(v, "OutputId")
}

func (f form) readOutput(v shape.Struct, d *app.Definition) (err error) {
	i := len(d.Outputs)
	if !f.updating {
		d.Outputs = append(d.Outputs, app.Output{})
	} else if i, err = outputIndex(v, d); err != nil {
		return err
	}
	out := &d.Outputs[i]
	f.readText(v, "Name", &out.Stream)
	if schema, ok := f.inner(v, "DestinationSchema"); ok {
		out.Format = format.Kind(schema.Text("RecordFormatType"))
	}
	return f.readOneOf(v, "Output", &out.Destination, app.Stream, app.Delivery, app.Function)
}

func (v view) writeOutputs(o shape.Out) {
	shapes.WriteList(o, "OutputDescriptions", v.Outputs, func(o shape.Out, out app.Output) {
		o.Text("OutputId", out.ID)
		o.Text("Name", out.Stream)
		v.writeResource(o, kindNames[out.Destination.Kind]+"OutputDescription", out.Destination)
		o.Struct("DestinationSchema", func(o shape.Out) { o.Text("RecordFormatType", string(out.Format)) })
	})
}

func (s api) addOutput() awsapi.Operation {
	f := s.creation()
	return s.changeOperation(change{
		name: "AddApplicationOutput", doc: "Sends the rows of an in-application stream to a destination. An application has at most three outputs.",
		notes:   []string{"Output to streams and delivery streams is exactly once. Output to functions is at least once."},
		members: []shape.Member{shapes.Required("Output", f.outputShape(), "the output")},
		edit:    func(r shape.Struct, d *app.Definition) error { return f.readOutput(r.Inner("Output"), d) },
		reply:   versionAnd(view.writeOutputs),
	})
}

func (s api) deleteOutput() awsapi.Operation {
	return s.changeOperation(change{
		name: "DeleteApplicationOutput", doc: "Removes an output.",
		members: []shape.Member{idMember("OutputId")},
		edit: func(r shape.Struct, d *app.Definition) error {
			i, err := outputIndex(r, d)
			if err == nil {
				d.Outputs = slices.Delete(d.Outputs, i, i+1)
			}
			return err
		},
		reply: versionAnd(),
	})
}
