// Package installed holds the directories in which "runnel install" and "runnel function install-sdk" put
// optional programs, and in which nodes look for them. See docs/operations/programs.md.
//
//	ROOT/NAME/current -> VERSION    appears only when VERSION is complete
//	ROOT/NAME/VERSION/              a program, which may record this path in its own files
//	ROOT/NAME/VERSION.old/          the current program while VERSION is built again
//	ROOT/NAME/lock                  held while an installation runs
package installed

import (
	"os"
	"path/filepath"
)

// The names of programs.
const (
	DuckDB = "duckdb" // holds the executable duckdb
	Jobs   = "jobs"   // a Python virtual environment, which may include Spark
)

const (
	rootName    = "runnel-sdk"
	currentLink = "current"

	// SystemRoot holds the programs of all users.
	SystemRoot = "/usr/local/share/" + rootName
)

// Roots returns the directories that a node searches. The user's precedes the system's.
func Roots() []string {
	if user := userRoot(); filepath.IsAbs(user) {
		return []string{user, SystemRoot}
	}
	return []string{SystemRoot}
}

// Root returns where this user installs programs. The superuser installs them for all users.
func Root() string {
	if os.Geteuid() == 0 && os.Getenv("XDG_DATA_HOME") == "" {
		return SystemRoot
	}
	return userRoot()
}

func userRoot() string {
	if data := os.Getenv("XDG_DATA_HOME"); filepath.IsAbs(data) {
		return filepath.Join(data, rootName)
	}
	return filepath.Join(os.Getenv("HOME"), ".local/share", rootName)
}

// Find returns the directory of a program's current version, or "" if the program is not installed.
func Find(name string) string {
	for _, root := range Roots() {
		if dir := current(filepath.Join(root, name)); dir != "" {
			return dir
		}
	}
	return ""
}

func current(programDir string) string {
	version, err := os.Readlink(filepath.Join(programDir, currentLink))
	if err != nil {
		return ""
	}
	dir := filepath.Join(programDir, version)
	if _, err := os.Stat(dir); err != nil {
		return ""
	}
	return dir
}
