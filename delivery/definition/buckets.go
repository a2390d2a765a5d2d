package definition

import "slices"

// Buckets returns the names of all buckets that the definition writes to, sorted and without
// duplicates.
func (d *Definition) Buckets() []string {
	var names []string
	for _, b := range []*S3{d.Aside(), d.Backup} {
		if b != nil {
			names = append(names, b.Bucket)
		}
	}
	if d.Channel != nil && d.Channel.Table == nil {
		names = append(names, d.Channel.Bucket)
	}
	slices.Sort(names)
	return slices.Compact(names)
}
