package s3folder

import "testing"

func TestOverlaps(t *testing.T) {
	for pair, want := range map[[2]string]bool{
		{"s3://b", "s3://b/tier"}:                  true,
		{"s3://b/a/", "s3://B//a/b?endpoint=x"}:    true,
		{"s3://b/x/../lake", "s3://b/lake"}:        true,
		{"s3://b/lake", "s3://b/lake-tier"}:        false,
		{"s3://b/lake", "s3://c/lake"}:             false,
		{"s3://b/lake", "gs://b/lake"}:             false,
		{"s3://?region=eu-west-1", "/srv/tier"}:    false,
		{"s3://?region=eu-west-1", "s3://b/tier/"}: false,
	} {
		a, _ := Parse(pair[0])
		b, _ := Parse(pair[1])
		if a.Overlaps(b) != want || b.Overlaps(a) != want {
			t.Errorf("%v and %v: overlap is not %v", a, b, want)
		}
	}
}
