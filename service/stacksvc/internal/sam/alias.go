package sam

import (
	"cmp"
	"strings"
)

// addAlias expands AutoPublishAlias. out holds the properties of the generated function.
func (f *function) addAlias(out object) {
	in := f.properties
	name := in.get("AutoPublishAlias").text()
	if name == "" {
		for _, dependent := range []string{"ProvisionedConcurrencyConfig", "VersionDeletionPolicy"} {
			if property := in.get(dependent); !property.absent() {
				property.fail("requires AutoPublishAlias")
			}
		}
		return
	}
	suffix := strings.NewReplacer("-", "D", "_", "U").Replace(name)
	if !isAlphanumeric(suffix) || strings.Trim(name, "0123456789") == "" || len(name) > 128 {
		in.get("AutoPublishAlias").fail("must have at most 128 letters, digits, hyphens and underscores, and not only digits")
		return
	}

	versionID := f.id + "Version" + digest(f.versionIdentity(out))
	version := object{"FunctionName": ref(f.id)}
	set(version, "Description", in.get("VersionDescription").value)
	retention := cmp.Or(in.get("VersionDeletionPolicy").oneOf("Retain Delete"), "Retain")
	f.add(versionID, "AWS::Lambda::Version", version)["DeletionPolicy"] = f.get("DeletionPolicy").or(retention)
	f.expose("Version", versionID)

	f.aliasID = f.id + "Alias" + suffix
	alias := in.pick("ProvisionedConcurrencyConfig")
	alias["Name"], alias["FunctionName"] = name, ref(f.id)
	alias["FunctionVersion"] = object{"Fn::GetAtt": list{versionID, "Version"}}
	f.add(f.aliasID, "AWS::Lambda::Alias", alias)
	f.expose("Alias", f.aliasID)

	// Lambda publishes a version only if the function has changed, so the hash also goes into the description.
	if hash := in.get("AutoPublishCodeSha256").text(); hash != "" {
		out["Description"] = hash
		if description := in.get("Description"); !description.absent() {
			out["Description"] = object{"Fn::Join": list{" ", list{description.value, hash}}}
		}
	}
}

// versionIdentity returns what must change for a deployment to publish a new version.
func (f *function) versionIdentity(out object) any {
	in := f.properties
	if hash := in.get("AutoPublishCodeSha256").text(); hash != "" {
		return hash
	}
	parameters := f.e.parametersIn(out["Code"])
	for name := range parameters {
		if f.e.template.get("Parameters").get(name).get("NoEcho").isTrue() {
			in.get("AutoPublishAlias").fail("cannot detect a change of code that depends on a NoEcho parameter; set AutoPublishCodeSha256")
		}
	}
	if !in.get("AutoPublishAliasAllProperties").isTrue() {
		return list{parameters, out["Code"], in.pick("Environment MemorySize SnapStart")}
	}
	identity := list{parameters, out, in.get("Role").value}
	for _, reference := range in.get("Layers").items() {
		id, _ := lookup(reference.value, "Ref").(string)
		if layer := f.e.template.get("Resources").get(id); lookup(layer.value, "Type") == serverless+"LayerVersion" {
			properties := f.e.withGlobals("LayerVersion", layer)
			f.charge(properties.value)
			if properties.get("PublishLambdaVersion").isTrue() {
				identity = append(identity, properties.value)
			}
		}
	}
	return identity
}

func isAlphanumeric(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool {
		return (r < '0' || r > '9') && (r < 'A' || r > 'Z') && (r < 'a' || r > 'z')
	})
}
