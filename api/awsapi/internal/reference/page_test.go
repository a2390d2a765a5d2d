package reference

import (
	"testing"

	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

func TestPage(t *testing.T) {
	arn := shapes.Matching(1, 99, shapes.Pattern(`arn:aws:forest:[a-z0-9-]+:\d{12}:tree/[a-z]+`, ""))
	name := func() *shape.Shape { return shapes.Text(1, 8) } // equal shapes count as one
	limits := func(most int64) shape.Member {
		number := shapes.Integer(1, most)
		return shapes.Optional("Limits", shapes.Structure("Limits",
			shapes.Optional("Height", number, ""), shapes.Optional("Width", number, ""), shapes.Optional("Age", number, "in years")), "")
	}
	node := shapes.Structure("Plant") // an operation has this name too
	node.Members = []shape.Member{shapes.Optional("Children", shapes.List(node, 0, 2), ""), limits(5)}
	filter := shapes.Structure("Filter")
	filter.Members = []shape.Member{shapes.Optional("Not", filter, "")}
	size := shapes.Optional("Size", shapes.Structure("Size", shapes.Required("Unit", shapes.Enum("M", "FT"), "")), "")
	labels := &shape.Shape{Kind: shape.Map, Bounds: shape.AtLeast(1), Key: name(), Element: shapes.List(name(), 1, 2)}
	testenv.Golden(t, "testdata/page.md", Page("Trees", "Forest_1", []Operation{{
		Name: "Plant", Doc: "Plants a tree.", Route: "PUT /trees", Errors: []string{"Invalid", "InUse"}, Notes: []string{"It is instant."},
		Input: shapes.Structure("", shapes.Required("Name", name(), "the tree"), shapes.Required("Root", node, "its root"), limits(5), size,
			shapes.Optional("Labels", labels, ""), shapes.Unsupported("Soil", node), shapes.Optional("Parent", arn, "")),
	}, {
		Name: "Graft", Doc: "Joins two trees.", Errors: []string{"Invalid"}, Notes: []string{"It is instant."},
		Input: shapes.Structure("", shapes.Optional("Name", name(), "the tree"), limits(9), size, shapes.Required("From", arn, ""), shapes.Required("To", arn, "")),
	}, {
		Name: "Watch", Doc: "Sends events.", Errors: []string{"Invalid"}, Exceptions: []string{"Felled"},
		Input: shapes.Structure("", shapes.Required("Name", name(), "the tree"), limits(9)),
	}, {
		Name: "Find", Doc: "Finds trees.", Errors: []string{"Invalid"},
		Input: shapes.Structure("", shapes.Optional("Name", name(), "a prefix"), shapes.Optional("Below", node, ""), shapes.Optional("Filter", filter, "")),
	}, {
		Name: "Ping", Doc: "Does nothing.", Errors: []string{"Invalid"},
	}}))
}
