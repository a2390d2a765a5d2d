package plan

import (
	"slices"

	"github.com/runnel-io/runnel/service/stacksvc/internal/template"
)

// Change is what an operation will do to one resource. The JSON encoding is a stored format.
type Change struct {
	Action     string `json:"action"` // Add, Modify or Remove
	LogicalID  string `json:"logicalId"`
	PhysicalID string `json:"physicalId,omitempty"`
	Type       string `json:"type"`
	// Replacement is True, False or Conditional for Modify.
	Replacement string   `json:"replacement,omitempty"`
	Details     []Detail `json:"details,omitempty"`
}

// Detail is a changed part of a resource.
type Detail struct {
	Attribute string `json:"attribute"` // Properties, Tags, DeletionPolicy or UpdateReplacePolicy
	Name      string `json:"name,omitempty"`
	Dynamic   bool   `json:"dynamic,omitempty"` // the new value is unknown, and may equal the old one
	Replaces  bool   `json:"replaces,omitempty"`
}

// Difference returns the properties that differ between two versions of a resource.
func (p Planner) Difference(from, to Step, before, after map[string]any) (details []Detail) {
	if from.Type != to.Type || (from.Support == Skipped) != (to.Support == Skipped) {
		return []Detail{{Attribute: "Properties", Replaces: true}}
	}
	before = Surviving(from, to, before)
	replaces := p.Type(to.Type).Replaces
	names := slices.Concat(template.Keys(before), template.Keys(after))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		newTemplate := to.Type == NestedType && name == "TemplateURL" && (to.Digest == "" || to.Digest != from.Digest)
		if newTemplate || !template.Equal(before[name], after[name]) {
			details = append(details, Detail{
				Attribute: "Properties", Name: name, Dynamic: !template.Known(after[name]),
				Replaces: replaces != nil && replaces(name, before[name], after[name]),
			})
		}
	}
	return details
}

// Replacement returns Change.Replacement for some details.
func Replacement(details []Detail) string {
	result := "False"
	for _, d := range details {
		if d.Replaces && !d.Dynamic {
			return "True"
		} else if d.Replaces {
			result = "Conditional"
		}
	}
	return result
}
