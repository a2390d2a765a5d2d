package namepattern

import (
	"strings"
	"testing"
)

func TestCompile(t *testing.T) {
	for pattern, want := range map[string]bool{
		"*": true, "web_*": true, "web.*": true, "[a-z_]*": true, `\w{1,255}`: true, "web": false, "WEB*": false,
		strings.Repeat("x*|", 680) + "*logs": true,
	} {
		if re, err := Compile(pattern); err != nil || re.MatchString("web_logs") != want {
			t.Errorf("%.50s: want %t; error %v", pattern, want, err)
		}
	}
	if re, err := CompileFolded("*LOGS"); err != nil || !re.MatchString("web_logs") {
		t.Errorf("letter case counts; error %v", err)
	}
	for _, pattern := range []string{"(", "(a?b?c?d?e?){1000}", "((a?b?c?d?e?){30}){30}"} {
		if _, err := Compile(pattern); err == nil {
			t.Errorf("%s was accepted", pattern)
		}
	}
}
