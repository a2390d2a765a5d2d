package sqltext

import "testing"

func TestQuotedQuestionMarkIsNoPlaceholder(t *testing.T) {
	for _, quoted := range []string{"'?'", `"it's?"`, "`it's?`", "`?`", "$$?$$", "$€$?$€$", `e'\'?'`} {
		if got, err := Prepare(quoted+" =?", []string{"a'"}); got != quoted+" = ('a''')" {
			t.Errorf("%s: got %s, error %v", quoted, got, err)
		}
	}
}
