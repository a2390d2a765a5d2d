// Command parts runs the long test suite, which is everything that .ci/run leaves out or runs at a small size.
// The suite is divided into named parts that each take at most 20 minutes on two cores, except for the soak.
//
//	parts list              prints the parts
//	parts run [PART...]     runs the named parts, or all
//	parts affected COMMIT   prints the parts that the changes since COMMIT can affect
//
// It expects the repository's root as its working directory, and the tools that .ci/install provides.
// `make test-all` and `make test-changed` arrange both.
package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"text/tabwriter"
)

var errUsage = errors.New("usage: parts list | parts run [PART...] | parts affected COMMIT")

func main() {
	if err := dispatch(os.Args[1:], os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "parts:", err)
		os.Exit(1)
	}
}

func dispatch(args []string, out io.Writer) error {
	switch {
	case len(args) == 1 && args[0] == "list":
		return list(out)
	case len(args) >= 1 && args[0] == "run":
		return runNamed(args[1:], out)
	case len(args) == 2 && args[0] == "affected":
		return printAffected(args[1], out)
	}
	return errUsage
}

func list(out io.Writer) error {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	for _, p := range parts {
		fmt.Fprintf(table, "%s\t%s\n", p.name, p.about)
	}
	return table.Flush()
}

func runNamed(names []string, out io.Writer) error {
	selected, err := partsNamed(names)
	if err != nil {
		return err
	}
	packages, err := loadPackages(".")
	if err != nil {
		return err
	}
	return runParts(selected, packages, "bin/parts", out)
}

func printAffected(commit string, out io.Writer) error {
	files, err := changedFiles(".", commit)
	if err != nil {
		return err
	}
	packages, err := loadPackages(".")
	if err != nil {
		return err
	}
	for _, p := range affected(parts, packages, files) {
		fmt.Fprintln(out, p.name)
	}
	return nil
}
