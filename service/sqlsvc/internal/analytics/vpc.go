package analytics

import (
	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
)

const vpcID = "VpcConfigurationId"

func (f form) vpcShape() *shape.Shape {
	ids := func(element string, most int64) shape.Member {
		return shape.Member{Name: f.listName(element), Shape: shapes.List(shapes.Text(1, 256), 1, most), Required: !f.updating, Doc: notUsed}
	}
	return structure(f.id(vpcID), ids("SubnetId", 16), ids("SecurityGroupId", 5))
}

func hasVPC(v shape.Struct, d *app.Definition) bool { return d.VPC != nil && d.VPC.ID == v.Text(vpcID) }

func (f form) readVPC(v shape.Struct, d *app.Definition) error {
	switch {
	case f.updating && !hasVPC(v, d):
		return unknownID(v, vpcID)
	case !f.updating && d.VPC != nil:
		return onlyOne("VPC configuration")
	case !f.updating:
		d.VPC = &app.VPC{}
	}
	if ids := shapes.Texts(v.Get(f.listName("SubnetId"))); ids != nil {
		d.VPC.Subnets = ids
	}
	if ids := shapes.Texts(v.Get(f.listName("SecurityGroupId"))); ids != nil {
		d.VPC.SecurityGroups = ids
	}
	return nil
}

func (v view) writeVPC(o shape.Out) {
	o.Text(vpcID, v.VPC.ID)
	o.Text("VpcId", "vpc-00000000") // the model requires one
	o.Texts("SubnetIds", v.VPC.Subnets...)
	o.Texts("SecurityGroupIds", v.VPC.SecurityGroups...)
}

func (s api) addVPC() awsapi.Operation {
	f := s.creation()
	return s.changeOperation(change{
		name: "AddApplicationVpcConfiguration", doc: "Adds a VPC configuration. An application has at most one.", token: true,
		notes:   []string{"The configuration has no effect."},
		members: []shape.Member{shapes.Required("VpcConfiguration", f.vpcShape(), "the configuration")},
		edit:    func(r shape.Struct, d *app.Definition) error { return f.readVPC(r.Inner("VpcConfiguration"), d) },
		reply:   versionAnd(func(v view, o shape.Out) { o.Struct("VpcConfigurationDescription", v.writeVPC) }),
	})
}

func (s api) deleteVPC() awsapi.Operation {
	return s.changeOperation(change{
		name: "DeleteApplicationVpcConfiguration", doc: "Removes the VPC configuration.", token: true,
		members: []shape.Member{idMember(vpcID)},
		edit: func(r shape.Struct, d *app.Definition) error {
			if !hasVPC(r, d) {
				return unknownID(r, vpcID)
			}
			d.VPC = nil
			return nil
		},
		reply: versionAnd(),
	})
}
