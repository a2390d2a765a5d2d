package translate

// LifecycleRule translates a template's flat rule into the API's nested one.
func LifecycleRule(rule object) object {
	out := Renamed(rule.Pick("Id Status AbortIncompleteMultipartUpload NoncurrentVersionExpiration"), "Id", "ID")
	filter := Renamed(rule.Pick("Prefix TagFilters ObjectSizeGreaterThan ObjectSizeLessThan"), "TagFilters", "Tag")
	if out["Filter"] = filter; len(filter) > 1 || len(filter.List("Tag")) > 1 {
		out["Filter"] = object{"And": filter}
	}
	expiration := rule.Pick("ExpirationDate ExpirationInDays")
	if rule.Bool("ExpiredObjectDeleteMarker") {
		expiration["ExpiredObjectDeleteMarker"] = true
	}
	if len(expiration) > 0 {
		out["Expiration"] = Renamed(expiration, "ExpirationDate", "Date", "ExpirationInDays", "Days")
	}
	if days := rule["NoncurrentVersionExpirationInDays"]; days != nil {
		out["NoncurrentVersionExpiration"] = object{"NoncurrentDays": days}
	}
	for name, days := range map[string]string{"Transition": "Days", "NoncurrentVersionTransition": "NoncurrentDays"} {
		for _, transition := range append(rule.Objects(name), rule.Objects(name+"s")...) {
			out[name] = append(out.List(name), Renamed(transition, "TransitionDate", "Date", "TransitionInDays", days))
		}
	}
	return out
}
