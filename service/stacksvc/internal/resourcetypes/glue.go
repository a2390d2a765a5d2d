package resourcetypes

import (
	"cmp"
	"strings"
)

const glueAPI = "AWSGlue"

func glueTags(source string) *tagging {
	return &tagging{list: "GetTags", added: "TagsToAdd", removed: "TagsToRemove", source: source}
}

// catalogEntry returns the input that names a database or table.
func catalogEntry(s *step) object {
	return s.p.Pick("CatalogId DatabaseName").With(object{"Name": s.name})
}

// moveName accepts a name both at the top level and in the structure that the API has it in.
func moveName(from, structure string) func(*checker) {
	return func(c *checker) {
		if inner := c.p.Object(structure); inner != nil && c.p.Has(from) {
			c.rejectIf(inner.Has("Name") && inner["Name"] != c.p[from], from, "the name differs from "+structure+".Name")
			inner["Name"], c.p = c.p[from], c.p.Omit(from)
		}
	}
}

func glueDatabase() kind {
	return kind{
		api: glueAPI, createdBy: "CreateDatabase", properties: "CatalogId DatabaseName DatabaseInput!",
		check: moveName("DatabaseName", "DatabaseInput"), replacedBy: "DatabaseName",
		name: naming{path: "DatabaseInput.Name", maxLength: 255, lower: true}, arn: "glue:database/", tags: glueTags("arn"),
		read:   func(s *step) object { return s.find("GetDatabase", catalogEntry(s)).Object("Database") },
		update: func(s *step) { s.do("UpdateDatabase", s.p.With(catalogEntry(s))) },
		remove: func(s *step) { s.do("DeleteDatabase", catalogEntry(s)) },
	}
}

func glueTable() kind {
	return kind{
		api: glueAPI, createdBy: "CreateTable", properties: "CatalogId DatabaseName! Name TableInput! OpenTableFormatInput",
		check: moveName("Name", "TableInput"), replacedBy: "CatalogId DatabaseName Name",
		name: naming{path: "TableInput.Name", maxLength: 255, lower: true}, attributes: "Id=name", identity: "CreateTime",
		content: func(s *step) object { return catalogContent(s.p.Object("TableInput")) },
		read:    func(s *step) object { return s.find("GetTable", catalogEntry(s)).Object("Table") },
		update:  calls("UpdateTable", "CatalogId DatabaseName TableInput"),
		remove:  func(s *step) { s.do("DeleteTable", catalogEntry(s)) },
	}
}

// catalogContent returns the parts of a table or partition that the catalog stores unchanged.
func catalogContent(input object) object {
	return object{
		"Description": input.Text("Description"), "Parameters": input["Parameters"],
		"StorageDescriptor": input.Object("StorageDescriptor").Pick("Location InputFormat SerdeInfo"),
	}
}

func gluePartition() kind {
	partition := func(s *step) object {
		return s.p.Omit("PartitionInput").With(object{"PartitionValues": s.p.Get("PartitionInput.Values")})
	}
	return kind{
		api: glueAPI, createdBy: "CreatePartition", properties: "*", replacedBy: "CatalogId DatabaseName TableName PartitionInput.Values",
		name: naming{maxLength: 128}, identity: "CreationTime",
		content: func(s *step) object { return catalogContent(s.p.Object("PartitionInput")) },
		read:    func(s *step) object { return s.find("GetPartition", partition(s)).Object("Partition") },
		update:  func(s *step) { s.do("UpdatePartition", s.p.With(object{"PartitionValueList": s.found["Values"]})) },
		remove:  func(s *step) { s.do("DeletePartition", partition(s)) },
	}
}

func glueCrawler() kind {
	input := func(p object) object {
		return p.With(object{"Schedule": p.Get("Schedule.ScheduleExpression"), "Tags": nil})
	}
	stop := func(s *step) {
		if s.found.Text("State") == "RUNNING" {
			s.try("StopCrawler", s.p.Pick("Name"), hasCode("Crawler")) // the crawl may have ended
			s.await()
		}
	}
	return kind{
		api: glueAPI, createdBy: "CreateCrawler", properties: "Name Schedule{ScheduleExpression} Configuration:json *",
		name: naming{path: "Name", maxLength: 255}, arn: "glue:crawler/", tags: glueTags("arn"), status: "State",
		read:   reads("GetCrawler", "Name", "Crawler"),
		create: func(s *step) { s.do("CreateCrawler", s.tagged(input(s.p))) },
		update: func(s *step) {
			stop(s)
			onChange := object{"UpdateBehavior": "UPDATE_IN_DATABASE", "DeleteBehavior": "DEPRECATE_IN_DATABASE"}
			recrawl := object{"RecrawlBehavior": "CRAWL_EVERYTHING"}
			s.do("UpdateCrawler", input(s.p).Reset(s.old, onChange.With(recrawl).With(object{
				"Description": "", "Schedule": "", "TablePrefix": "", "Configuration": "", "SchemaChangePolicy": onChange, "RecrawlPolicy": recrawl,
			})))
		},
		remove: func(s *step) {
			stop(s)
			s.do("DeleteCrawler", s.p.Pick("Name"))
		},
	}
}

func glueRegistry() kind {
	registry := func(s *step) object { return object{"RegistryId": object{"RegistryName": s.name}} }
	return kind{
		api: glueAPI, properties: "Name! Description" + tagList, name: naming{path: "Name"}, tags: glueTags("RegistryArn"),
		ref: "RegistryArn", attributes: "Arn=RegistryArn Name=name",
		read: func(s *step) object { return s.find("GetRegistry", registry(s)) },
		create: func(s *step) {
			s.do("CreateRegistry", s.tagged(object{"RegistryName": s.name, "Description": s.p["Description"]}))
		},
		update: func(s *step) {
			s.do("UpdateRegistry", registry(s).With(object{"Description": s.p.Text("Description")}))
		},
		remove: func(s *step) { s.do("DeleteRegistry", registry(s)) },
	}
}

func glueSchema() kind {
	schema := func(s *step) object {
		_, inARN, _ := strings.Cut(s.p.Text("Registry.Arn"), "/")
		return object{"SchemaId": object{"SchemaName": s.name, "RegistryName": cmp.Or(s.p.Text("Registry.Name"), inARN, "default-registry")}}
	}
	return kind{
		api: glueAPI, createdBy: "CreateSchema", replacedBy: "Registry DataFormat SchemaDefinition",
		properties: "Name! Registry{Name Arn} DataFormat! Compatibility! SchemaDefinition Description CheckpointVersion{IsLatest:bool VersionNumber:int}" + tagList,
		name:       naming{path: "Name"}, tags: glueTags("SchemaArn"), ref: "SchemaArn", attributes: "Arn=SchemaArn InitialSchemaVersionId=SchemaVersionId",
		read: func(s *step) object { return s.find("GetSchema", schema(s)) },
		create: func(s *step) {
			input := s.p.Omit("Name Registry CheckpointVersion").With(object{"SchemaName": s.name})
			if s.p.Has("Registry") {
				input["RegistryId"] = object{"RegistryName": s.p.Get("Registry.Name"), "RegistryArn": s.p.Get("Registry.Arn")}
			}
			s.do("CreateSchema", s.tagged(input))
		},
		update: func(s *step) {
			input := schema(s).With(object{"Description": s.p.Text("Description"), "Compatibility": s.p["Compatibility"]})
			if s.p.Bool("CheckpointVersion.IsLatest") {
				input["SchemaVersionNumber"] = object{"LatestVersion": true}
			} else if s.changed("CheckpointVersion") {
				input["SchemaVersionNumber"] = object{"VersionNumber": s.p.Int("CheckpointVersion.VersionNumber", 1)}
			}
			s.do("UpdateSchema", input)
		},
		derive: func(s *step) object {
			return s.find("GetSchemaVersion", schema(s).With(object{"SchemaVersionNumber": object{"VersionNumber": 1}}))
		},
		remove: func(s *step) { s.do("DeleteSchema", schema(s)) },
	}
}

// glueSchemaVersion owns nothing: registering is idempotent, and a version is deleted only with its schema.
func glueSchemaVersion() kind {
	return kind{
		api: glueAPI, properties: "Schema!{RegistryName SchemaArn SchemaName} SchemaDefinition!", replacedBy: "*",
		ref: "SchemaVersionId", attributes: "VersionId=SchemaVersionId",
		configure: func(s *step) {
			s.found = s.do("RegisterSchemaVersion", object{"SchemaId": s.p["Schema"], "SchemaDefinition": s.p["SchemaDefinition"]})
		},
	}
}
