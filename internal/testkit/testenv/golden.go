package testenv

import (
	"os"
	"testing"
)

// Golden fails the test unless a generated file holds want. With UPDATE_GOLDEN=1 it writes the file first.
func Golden(t testing.TB, file, want string) {
	t.Helper()
	if os.Getenv("UPDATE_GOLDEN") != "" {
		if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(file); err != nil || string(got) != want {
		t.Errorf("%s is out of date (%v): run %s with UPDATE_GOLDEN=1", file, err, t.Name())
	}
}
