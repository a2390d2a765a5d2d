package analytics

import (
	"cmp"

	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/format"
)

func (f form) schemaShape() *shape.Shape {
	column := structure(
		shapes.Required("Name", f.v2Text(1, 256, sqlPattern), "case-sensitive, as if quoted"),
		shapes.Optional("Mapping", shapes.Text(0, 65535), "a JSON path"),
		shapes.Required("SqlType", shapes.Text(1, 100), "such as VARCHAR(16)"))
	column.Name = "RecordColumn"
	return structure(
		f.needed("RecordFormat", structure(
			shapes.Required("RecordFormatType", formatShape, "the format of the records"),
			shapes.Optional("MappingParameters", structure(
				shapes.Optional("JSONMappingParameters", structure(
					shapes.Required("RecordRowPath", f.v2Text(1, 65535, pathPattern), "usually $")), "for JSON"),
				shapes.Optional("CSVMappingParameters", structure(
					shapes.Required("RecordRowDelimiter", shapes.Text(1, 1024), "separates rows"),
					shapes.Required("RecordColumnDelimiter", shapes.Text(1, 1024), "separates columns")), "for CSV"),
			), "the format's parameters"),
		), "the format"),
		f.optional("RecordEncoding", shapes.Enum("UTF-8"), "the encoding"),
		shape.Member{Name: f.listName("RecordColumn"), Shape: shapes.List(column, 1, format.MaxColumns), Required: !f.updating, Doc: "all columns, in order"})
}

func (f form) readSchema(v shape.Struct, to *format.Schema) {
	if record, ok := f.inner(v, "RecordFormat"); ok {
		parameters := record.Inner("MappingParameters")
		csv := parameters.Inner("CSVMappingParameters")
		to.Format = format.Kind(record.Text("RecordFormatType"))
		to.RowPath = parameters.Inner("JSONMappingParameters").Text("RecordRowPath")
		to.RowDelimiter, to.ColumnDelimiter = csv.Text("RecordRowDelimiter"), csv.Text("RecordColumnDelimiter")
	}
	f.readText(v, "RecordEncoding", &to.Encoding)
	if columns := f.listName("RecordColumn"); v.Has(columns) {
		to.Columns, to.Header, to.MinFields, to.MaxFields = nil, nil, 0, 0 // the schema is now a declared one
		for _, c := range v.List(columns) {
			to.Columns = append(to.Columns, format.Column{Name: c.Text("Name"), Mapping: c.Text("Mapping"), Type: c.Text("SqlType")})
		}
	}
}

// schemaReply echoes a schema exactly, because Terraform plans a change for any difference.
func schemaReply(s format.Schema) shape.Reply {
	return func(o shape.Out) {
		o.Struct("RecordFormat", func(o shape.Out) {
			o.Text("RecordFormatType", string(s.Format))
			writeMappingParameters(o, s)
		})
		shapes.WriteText(o, "RecordEncoding", s.Encoding)
		shapes.WriteList(o, "RecordColumns", s.Columns, func(o shape.Out, c format.Column) {
			o.Text("Name", c.Name)
			shapes.WriteText(o, "Mapping", c.Mapping)
			o.Text("SqlType", c.Type)
		})
	}
}

func writeMappingParameters(o shape.Out, s format.Schema) {
	json, csv := s.RowPath != "", s.RowDelimiter != "" || s.ColumnDelimiter != ""
	if !json && !csv {
		return
	}
	o.Struct("MappingParameters", func(o shape.Out) {
		if json {
			o.Struct("JSONMappingParameters", func(o shape.Out) { o.Text("RecordRowPath", s.RowPath) })
		}
		if csv {
			o.Struct("CSVMappingParameters", func(o shape.Out) {
				o.Text("RecordRowDelimiter", cmp.Or(s.RowDelimiter, "\n"))
				o.Text("RecordColumnDelimiter", cmp.Or(s.ColumnDelimiter, ","))
			})
		}
	})
}
