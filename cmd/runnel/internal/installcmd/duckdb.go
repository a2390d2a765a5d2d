package installcmd

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/lake/duckdbcli"
)

var versionNumber = regexp.MustCompile(`^\d{1,4}\.\d{1,4}\.\d{1,4}$`)

// duckDB installs the executable from DuckDB's wheel. It does not need Python afterwards.
func (in *installer) duckDB(ctx context.Context, version string) error {
	if !versionNumber.MatchString(version) {
		return cli.Usage("%q is not a version of DuckDB; give one such as %s, or none", version, duckDBVersion)
	}
	check := func(dir string) error {
		_, err := duckdbcli.Find(ctx, filepath.Join(dir, "duckdb"))
		return err
	}
	if dir := in.update.Current(); filepath.Base(dir) == version && check(dir) == nil {
		fmt.Fprintf(in.std.Out, "DuckDB %s is already installed in %s\n", version, dir)
		return nil
	}
	base, err := in.findPython(ctx, "") // fails if ctx has interrupted the check
	if err != nil {
		return err
	}
	fmt.Fprintf(in.std.Err, "downloading DuckDB %s with pip\n", version)
	err = in.build(version, func(dir string) error {
		wheel := filepath.Join(in.scratch, "wheel")
		if err := in.pipInstall(ctx, base, filepath.Join(in.scratch, "venv"), "--only-binary=:all:", "--target", wheel, "duckdb-cli=="+version); err != nil {
			return err
		}
		if err := os.Rename(filepath.Join(wheel, "duckdb_cli/duckdb"), filepath.Join(dir, "duckdb")); err != nil {
			return fmt.Errorf("the package duckdb-cli %s does not contain the program; choose another version: %w", version, err)
		}
		if err := check(dir); err != nil {
			return fmt.Errorf("DuckDB %s does not work, and was removed again: %w", version, err)
		}
		return nil
	})
	if err == nil {
		fmt.Fprintf(in.std.Out, "installed DuckDB %s in %s\n", version, in.update.Current())
	}
	return err
}
