package metadata

import "testing"

// lastReleasedVersion is the newest format version of the last release. Raise it at a release, and add
// that release's commands to releasedMinVersions.
const lastReleasedVersion = 6

// releasedMinVersions holds the format version of each released command after lastOfVersion3.
var releasedMinVersions = map[int]uint32{
	50:  4,
	160: 5,
	51:  6, 52: 6, 53: 6, 54: 6, 66: 6, 67: 6, 68: 6, 69: 6, 70: 6, 100: 6, 101: 6,
}

// A released binary halts at a command that it does not know, so its format version can gain none.
func TestReleasedVersionsGainNoCommands(t *testing.T) {
	t.Parallel()
	for number, spec := range commandTable.byNumber {
		if spec == nil || number <= lastOfVersion3 {
			continue
		}
		name := nameOf(spec.new())
		if want, released := releasedMinVersions[number]; released && spec.minVersion != want {
			t.Errorf("%s has minVersion %d, but was released with %d", name, spec.minVersion, want)
		} else if !released && spec.minVersion <= lastReleasedVersion {
			t.Errorf("%s has minVersion %d, which is released without it; use version %d", name, spec.minVersion, lastReleasedVersion+1)
		}
	}
}
