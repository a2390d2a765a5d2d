package timepattern

import "testing"

func TestTranslate(t *testing.T) {
	for pattern, want := range map[string]string{
		"yyyy-MM-dd'T'HH:mm:ss.SSSZ": "%Y-%m-%dT%H:%M:%S.%g%z",
		"'year='yyyy/M/d":            "year=%Y/%-m/%-d",
		"H 'o''clock' 5%":            "%-H o'clock 5%%",
		"YYYY-ww":                    "",
		"yyyy[-MM]":                  "",
		"yyyy'T":                     "",
		"--":                         "",
	} {
		if got, err := Translate(pattern); got.Text != want || (err == nil) != (want != "") {
			t.Errorf("%s: got %q, %v", pattern, got.Text, err)
		}
	}
}
