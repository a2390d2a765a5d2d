package config

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/runnel-io/runnel/internal/lib/textfile"
)

// placeholder returns the word that stands for the value in the setting's usage, such as FILE.
func (s *Setting) placeholder() string {
	_, rest, _ := strings.Cut(s.Usage, "`")
	word, _, _ := strings.Cut(rest, "`")
	return word
}

// Path is a file or directory that a setting names. It need not exist.
type Path struct {
	Setting, Name string
	Dir           bool
}

// namedPaths returns the configuration file and every file and directory that a setting names.
func (s *Settings) namedPaths(configFile string) (paths []Path) {
	for _, set := range s.list {
		if kind := set.placeholder(); set.Text != "" && (kind == "FILE" || kind == "DIR") {
			paths = append(paths, Path{Setting: set.Name, Name: set.Text, Dir: kind == "DIR"})
		} else if kind == "DIRS" || kind == "FILES" || kind == "ISSUER=FILE" {
			for _, name := range splitList(set.Text) {
				if kind == "ISSUER=FILE" {
					_, name, _ = strings.Cut(name, "=")
				}
				paths = append(paths, Path{Setting: set.Name, Name: name, Dir: kind == "DIRS"})
			}
		}
	}
	if configFile != "" {
		paths = append(paths, Path{Setting: "config", Name: configFile})
	}
	return paths
}

// resolvePath expands the value of a setting that names files or a directory, and returns any
// other value unchanged. literal is the value as it was written, with quotes and comment.
func (s *Setting) resolvePath(text, literal string) (path string, err error) {
	switch s.placeholder() {
	case "FILE", "DIR", "DIRECTORY", "PLACE":
		path, err = ExpandHome(text)
	case "FILES", "DIRS":
		paths := strings.Split(text, ",")
		for i := 0; i < len(paths) && err == nil; i++ {
			paths[i], err = ExpandHome(strings.TrimSpace(paths[i]))
		}
		return strings.Join(paths, ","), err
	default:
		return text, nil
	}
	if exists(literal) {
		if err != nil || path == literal || !exists(path) {
			return literal, nil // a version that took values literally may have put data there
		}
		// Data may live under either name. Starting on the wrong one would look like data loss.
		return "", fmt.Errorf("both %q and a path with the literal name %q exist; move away the one that you do not mean", path, literal)
	}
	if err == nil && !exists(path) {
		err = errors.Unwrap(textfile.CheckUTF8([]byte(path)))
	}
	return path, err
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// ExpandHome replaces a first path element ~, $HOME or ${HOME} with the user's home directory.
// It rejects other variables and ~user, which would otherwise name a new directory.
func ExpandHome(path string) (string, error) {
	first, _, _ := strings.Cut(path, "/")
	switch {
	case first == "~" || first == "$HOME" || first == "${HOME}":
		home, err := os.UserHomeDir()
		if err != nil {
			return "", fmt.Errorf("cannot expand %s: %w", first, err)
		}
		return home + path[len(first):], nil
	case strings.IndexAny(first, "~$") == 0:
		return "", fmt.Errorf("cannot expand %s: only ~ and $HOME are expanded; write the full path", first)
	}
	return path, nil
}
