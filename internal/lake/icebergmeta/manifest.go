package icebergmeta

import (
	"context"
	"encoding/json"
)

// Manifest is an entry of a manifest list.
type Manifest struct {
	Location         string
	specID, sequence int64
}

// The values of File.Content.
const (
	Data = iota
	PositionDeletes
)

// File is a data or delete file of a snapshot.
type File struct {
	Location, Format string
	Content, SpecID  int
	Sequence         int64 // a position delete applies to the data files with the same or a lower number
	fields           record
}

// Bounds returns the serialized lower and upper bound of a column. Each is nil if it is unknown.
func (f *File) Bounds(column int) (lower, upper []byte) {
	find := func(id int) []byte { // the key and the value have the next IDs
		pairs, _ := f.fields.get(id).([]any)
		for _, p := range pairs {
			if pair, _ := p.(record); pair.number(id+1) == int64(column) {
				return pair.bytes(id + 2)
			}
		}
		return nil
	}
	return find(125), find(128)
}

// EachManifest visits the entries of a manifest list. The numbers here are the field IDs of Iceberg's specification.
func EachManifest(list []byte, visit func(Manifest) error) error {
	return eachRecord(list, func(r record) error {
		return visit(Manifest{Location: string(r.bytes(500)), specID: r.number(502), sequence: r.number(515)})
	})
}

// EachFile visits the files that the manifest with this content has not marked as deleted.
func (m Manifest) EachFile(ctx context.Context, content []byte, visit func(*File) error) error {
	const deleted = 2
	return eachRecord(content, func(r record) error {
		if ctx.Err() != nil || r.number(0) == deleted {
			return context.Cause(ctx)
		}
		f, _ := r.get(2).(record)
		sequence, own := r.get(3).(int64)
		if !own {
			sequence = m.sequence
		}
		return visit(&File{
			Location: string(f.bytes(100)), Format: string(f.bytes(101)), Content: int(f.number(134)), SpecID: int(m.specID), Sequence: sequence, fields: f,
		})
	})
}

// IdentityColumns returns the IDs of the columns whose values each spec stores as partition values.
func (m *Metadata) IdentityColumns() map[int][]int {
	bySpec := map[int][]int{}
	for _, spec := range m.Specs {
		for _, text := range spec.Fields {
			var f struct {
				Source    int    `json:"source-id"`
				Transform string `json:"transform"`
			}
			if json.Unmarshal(text, &f) == nil && f.Transform == "identity" {
				bySpec[spec.ID] = append(bySpec[spec.ID], f.Source)
			}
		}
	}
	return bySpec
}
