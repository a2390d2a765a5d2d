package main

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"
)

// newMan makes the manual pages that packages have.
func newMan() *cobra.Command {
	return &cobra.Command{
		Use:     "man DIR",
		Short:   "Write manual pages to a directory",
		Example: "  runnel man /usr/local/share/man/man1",
		Args:    cobra.ExactArgs(1),
		Hidden:  true,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := os.MkdirAll(args[0], 0o755); err != nil { //nolint:gosec // manual pages are for everybody
				return fmt.Errorf("create the directory: %w", err)
			}
			root := cmd.Root()
			root.DisableAutoGenTag = true // a date would make each build another
			return doc.GenManTree(root, &doc.GenManHeader{Title: "RUNNEL", Section: "1", Source: "runnel " + version}, args[0])
		},
	}
}
