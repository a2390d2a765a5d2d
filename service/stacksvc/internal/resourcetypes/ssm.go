package resourcetypes

func ssmParameter() kind {
	return kind{
		api: "AmazonSSM", createdBy: "PutParameter", properties: "Name Type!(String|StringList) Value! Description AllowedPattern DataType Tier Policies Tags<>",
		name:       naming{path: "Name", maxLength: 128, prefix: "CFN-"}, // names must not begin with aws or ssm
		attributes: "Type Value Arn=ARN",
		tags: &tagging{
			add: "AddTagsToResource", remove: "RemoveTagsFromResource", listed: "TagList",
			target: "ResourceId", source: "name", fixed: object{"ResourceType": "Parameter"},
		},
		read: func(s *step) object {
			if found := s.do("GetParameters", object{"Names": []any{s.name}}).Objects("Parameters"); len(found) > 0 {
				return found[0]
			}
			return nil
		},
		update: func(s *step) {
			defaults := object{"Description": "", "AllowedPattern": "", "DataType": "text"}
			s.do("PutParameter", s.p.Omit("Tags").Reset(s.old, defaults).With(object{"Overwrite": true}))
		},
		remove: calls("DeleteParameter", "Name"),
	}
}
