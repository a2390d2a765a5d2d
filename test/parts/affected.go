package main

import (
	"maps"
	"slices"
	"strings"
)

// commonInputs are the files that can affect every part.
var commonInputs = []string{
	"go.mod", "go.sum", "Makefile", ".ci/env", ".ci/install", ".ci/isolated", ".ci/unskipped", "test/parts/table.go",
}

// commonServices are used by streams or by every other service: roles, names of keys, and logs.
var commonServices = []string{"iam", "key", "log"}

// changedFiles returns the files that differ between a commit and the working tree, including new
// files that are not ignored. A renamed file is listed under both names.
func changedFiles(root, commit string) ([]string, error) {
	changed, err := output(root, "git", "diff", "-z", "--name-only", "--no-renames", "--end-of-options", commit, "--")
	if err != nil {
		return nil, err
	}
	untracked, err := output(root, "git", "ls-files", "-z", "--others", "--exclude-standard")
	if err != nil {
		return nil, err
	}
	return strings.FieldsFunc(string(changed)+string(untracked), func(r rune) bool { return r == 0 }), nil
}

// affected returns the parts that have one of the files among their inputs.
func affected(all []part, packages packageSet, files []string) (found []part) {
	for _, p := range all {
		if slices.ContainsFunc(files, p.inputs(packages)) {
			found = append(found, p)
		}
	}
	return found
}

// inputs returns a function that reports whether a file can change the part's result.
func (p part) inputs(packages packageSet) func(file string) bool {
	tested, compiled := packages.matching(p.packages), map[string]bool{}
	for _, dir := range tested {
		for _, used := range append([]string{dir}, packages[dir].testImports...) {
			packages.addWithImports(compiled, used, func(string) bool { return false })
		}
	}
	maps.Copy(compiled, p.serverPackages(packages))

	return func(file string) bool {
		if selects(commonInputs, file) || selects(p.files, file) {
			return true
		}
		owner := packages.owner(file)
		if strings.HasSuffix(file, "_test.go") || strings.Contains(file, "/testdata/") {
			return slices.Contains(tested, owner)
		}
		return compiled[owner]
	}
}

// serverPackages returns the packages of the runnel binary, without the services that the part never calls.
func (p part) serverPackages(packages packageSet) map[string]bool {
	found := map[string]bool{}
	if p.server == nil {
		return found
	}
	packages.addWithImports(found, "cmd/runnel", func(dir string) bool {
		rest, ok := strings.CutPrefix(dir, "service/")
		folder, _, _ := strings.Cut(rest, "/")
		name, isService := strings.CutSuffix(folder, "svc")
		return ok && isService && !selects(p.server, name) && !selects(commonServices, name)
	})
	return found
}
