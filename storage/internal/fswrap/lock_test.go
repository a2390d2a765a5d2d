package fswrap

import (
	"io/fs"
	"os"
	"testing"
)

func TestForbiddenIsNotLocked(t *testing.T) {
	if os.Getuid() == 0 {
		t.Log("root may open everything: only the errors are compared")
	}
	err := &fs.PathError{Op: "open", Path: "LOCK", Err: os.ErrPermission}
	if isLocked(err) {
		t.Error("a file that may not be opened counts as locked")
	}
}
