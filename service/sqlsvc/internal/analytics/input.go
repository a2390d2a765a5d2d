package analytics

import (
	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/control"
)

func (f form) inputShape() *shape.Shape {
	return structure(
		f.id("InputId"),
		f.sqlName("NamePrefix", "the code reads PREFIX_001, PREFIX_002 and so on"),
		f.optional("KinesisStreamsInput", f.resourceShape(), "a stream as the source"),
		f.optional("KinesisFirehoseInput", f.resourceShape(), "a delivery stream as the source"),
		f.optional("InputProcessingConfiguration", f.processorShape(), "the pre-processor"),
		f.optional("InputParallelism", structure(f.optional("Count", shapes.Integer(1, control.MaxParallelism), "1 by default")), "the number of input streams"),
		f.needed("InputSchema", f.schemaShape(), "maps records to rows"))
}

func (f form) processorShape() *shape.Shape {
	return structure(shapes.Required(f.name("InputLambdaProcessor"), f.resourceShape(), "the function"))
}

func checkInputID(v shape.Struct, d *app.Definition) error {
	if d.Input == nil || d.Input.ID != v.Text("InputId") {
		return unknownID(v, "InputId")
	}
	return nil
}

func (f form) readInput(v shape.Struct, d *app.Definition) error {
	switch {
	case f.updating:
		if err := checkInputID(v, d); err != nil {
			return err
		}
	case d.Input != nil:
		return onlyOne("input")
	default:
		d.Input = &app.Input{Parallelism: 1}
	}
	in := d.Input
	f.readText(v, "NamePrefix", &in.Prefix)
	in.Processor = f.readProcessor(v, in.Processor)
	in.Parallelism = int(v.Inner(f.name("InputParallelism")).Int(f.name("Count"), int64(in.Parallelism)))
	f.readSchema(v.Inner(f.name("InputSchema")), &in.Schema)
	return f.readOneOf(v, "Input", &in.Source, app.Stream, app.Delivery)
}

// readProcessor applies the InputProcessingConfiguration of v, if it has one, to a pre-processor that may be nil.
func (f form) readProcessor(v shape.Struct, processor *app.Resource) *app.Resource {
	if configuration, ok := f.inner(v, "InputProcessingConfiguration"); ok {
		if processor == nil {
			processor = &app.Resource{}
		}
		f.readResource(configuration.Inner(f.name("InputLambdaProcessor")), app.Function, processor)
	}
	return processor
}

func (v view) writeInputs(o shape.Out) {
	in := v.Input
	writeSingle(o, "InputDescriptions", in != nil, func(o shape.Out) {
		v.writeInputID(o)
		o.Text("NamePrefix", in.Prefix)
		o.Texts("InAppStreamNames", in.Streams()...)
		v.writeResource(o, kindNames[in.Source.Kind]+"InputDescription", in.Source)
		v.writeProcessor(o)
		o.Struct("InputSchema", schemaReply(in.Schema))
		o.Struct("InputParallelism", func(o shape.Out) { o.Int("Count", int64(in.Parallelism)) })
		o.Struct("InputStartingPositionConfiguration", func(o shape.Out) {
			if v.Run.Position != app.AtTimestamp { // which the model does not have
				shapes.WriteText(o, "InputStartingPosition", string(v.Run.Position))
			}
		})
	})
}

func (v view) writeInputID(o shape.Out) { o.Text("InputId", v.Input.ID) }

func (v view) writeProcessor(o shape.Out) {
	if p := v.Input.Processor; p != nil {
		o.Struct("InputProcessingConfigurationDescription", func(o shape.Out) { v.writeResource(o, "InputLambdaProcessorDescription", *p) })
	}
}

func (s api) addInput() awsapi.Operation {
	f := s.creation()
	return s.changeOperation(change{
		name: "AddApplicationInput", doc: "Adds the streaming input. An application has at most one.",
		members: []shape.Member{shapes.Required("Input", f.inputShape(), "the input")},
		edit:    func(r shape.Struct, d *app.Definition) error { return f.readInput(r.Inner("Input"), d) },
		reply:   versionAnd(view.writeInputs),
	})
}

func (s api) addProcessor() awsapi.Operation {
	f := s.creation()
	return s.changeOperation(change{
		name: "AddApplicationInputProcessingConfiguration", doc: "Adds a function that transforms records before they are mapped to rows.",
		members: []shape.Member{idMember("InputId"), shapes.Required("InputProcessingConfiguration", f.processorShape(), "the pre-processor")},
		edit: func(r shape.Struct, d *app.Definition) error {
			if err := checkInputID(r, d); err != nil {
				return err
			}
			if d.Input.Processor != nil {
				return onlyOne("pre-processor")
			}
			d.Input.Processor = f.readProcessor(r, nil)
			return nil
		},
		reply: versionAnd(view.writeInputID, view.writeProcessor),
	})
}

func (s api) deleteProcessor() awsapi.Operation {
	return s.changeOperation(change{
		name: "DeleteApplicationInputProcessingConfiguration", doc: "Removes the pre-processor.",
		members: []shape.Member{idMember("InputId")},
		edit: func(r shape.Struct, d *app.Definition) error {
			if err := checkInputID(r, d); err != nil {
				return err
			}
			if d.Input.Processor == nil {
				return invalid("Input %s has no pre-processor.", d.Input.ID)
			}
			d.Input.Processor = nil
			return nil
		},
		reply: versionAnd(),
	})
}
