package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os/exec"
	"path"
	"slices"
	"strings"
)

const (
	module = "github.com/runnel-io/runnel/"
	// suiteTags selects the test files of every suite.
	suiteTags = "grpcnotrace,integration,faults,soak,clients,real,release"
)

// A goPackage lists the packages of this module that a package and its tests import.
type goPackage struct {
	imports, testImports []string
}

// A packageSet holds the packages of the module by their directories, relative to its root.
type packageSet map[string]goPackage

func loadPackages(root string) (packageSet, error) {
	out, err := output(root, "go", "list", "-tags", suiteTags, "-json=ImportPath,Imports,TestImports,XTestImports", "./...")
	if err != nil {
		return nil, err
	}
	set := packageSet{}
	for decoder := json.NewDecoder(bytes.NewReader(out)); decoder.More(); {
		var listed struct {
			ImportPath                         string
			Imports, TestImports, XTestImports []string
		}
		if err := decoder.Decode(&listed); err != nil {
			return nil, fmt.Errorf("decode the output of go list: %w", err)
		}
		set[strings.TrimPrefix(listed.ImportPath, module)] = goPackage{
			imports:     inModule(listed.Imports),
			testImports: inModule(slices.Concat(listed.TestImports, listed.XTestImports)),
		}
	}
	return set, nil
}

func inModule(imports []string) (dirs []string) {
	for _, imported := range imports {
		if dir, ok := strings.CutPrefix(imported, module); ok {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

// output runs a command in dir and returns what it prints.
func output(dir, program string, args ...string) ([]byte, error) {
	var stderr bytes.Buffer
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s %s: %w\n%s", program, strings.Join(args, " "), err, bytes.TrimSpace(stderr.Bytes()))
	}
	return out, nil
}

// under reports whether name is tree or lies below it. Everything lies below ".".
func under(name, tree string) bool {
	return tree == "." || name == tree || strings.HasPrefix(name, tree+"/")
}

// selects reports whether a list of trees includes name. A tree that starts with "!" is excluded,
// and the last tree that contains name decides.
func selects(trees []string, name string) (selected bool) {
	for _, tree := range trees {
		if tree, excluded := strings.CutPrefix(tree, "!"); under(name, tree) {
			selected = !excluded
		}
	}
	return selected
}

// matching returns the packages that trees selects, sorted.
func (s packageSet) matching(trees []string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s)), func(dir string) bool { return !selects(trees, dir) })
}

// addWithImports adds dir and everything it imports to found. It does not enter packages for which skip is true.
func (s packageSet) addWithImports(found map[string]bool, dir string, skip func(dir string) bool) {
	if found[dir] || skip(dir) {
		return
	}
	found[dir] = true
	for _, imported := range s[dir].imports {
		s.addWithImports(found, imported, skip)
	}
}

// owner returns the package that a file belongs to, or "". Embedded files and test data lie in
// directories below their package's.
func (s packageSet) owner(file string) string {
	for dir := path.Dir(file); dir != "."; dir = path.Dir(dir) {
		if _, ok := s[dir]; ok {
			return dir
		}
	}
	return ""
}
