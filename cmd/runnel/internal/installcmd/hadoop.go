package installcmd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"html"
	"net/url"
	"os"
	"path/filepath"
	"regexp"

	"github.com/runnel-io/runnel/internal/exec/runtimes"
)

// sparkIn returns the Spark of a virtual environment. Its Home is "" if there is none.
func sparkIn(venv string) runtimes.Spark {
	spark := runtimes.Spark{JarDirs: []string{filepath.Join(venv, runtimes.HadoopJarsDir)}}
	versions, _ := os.ReadDir(filepath.Join(venv, "lib")) // the caller reports what is missing
	for _, version := range versions {
		spark.Home = filepath.Join(venv, "lib", version.Name(), "site-packages/pyspark")
	}
	return spark
}

func checkRepository(text string) error {
	if u, err := url.Parse(text); text != "" && (err != nil || u.Scheme != "https" && u.Scheme != "http" && u.Scheme != "file") {
		return errors.New("expected a URL that begins with https://, http:// or file://")
	}
	return nil
}

// addHadoopJars gives the Spark in venv the hadoop-aws of its own Hadoop version, with that library's
// dependencies. It takes them from the previous environment if it can, because they are large.
func (in *installer) addHadoopJars(ctx context.Context, venv, previous string) error {
	spark := sparkIn(venv)
	version, dir := spark.JarVersion("hadoop-client-api"), spark.JarDirs[0]
	if version == "" {
		return fmt.Errorf("pip did not put Spark and its Hadoop into %s; check pip's configuration for a target or a prefix", venv)
	}
	if old := sparkIn(previous); previous != "" && old.JarVersion("hadoop-aws") == version {
		if linkFiles(old.Jars(), dir) == nil {
			return nil
		}
		if err := os.RemoveAll(dir); err != nil {
			return err
		}
	}
	fmt.Fprintf(in.std.Err, "downloading hadoop-aws %s from Maven, about 700 MB\n", version)
	if err := in.runIvy(ctx, spark.Home, version); err != nil {
		return fmt.Errorf("cannot download hadoop-aws %s (%w), and nothing was installed; name a mirror with --maven-repository, "+
			"or a proxy with JAVA_TOOL_OPTIONS='-Dhttps.proxyHost=HOST -Dhttps.proxyPort=PORT'", version, err)
	}
	return os.Rename(filepath.Join(in.scratch, "jars"), dir)
}

func linkFiles(files []string, dir string) error {
	err := os.Mkdir(dir, 0o755)
	for _, file := range files {
		err = errors.Join(err, os.Link(file, filepath.Join(dir, filepath.Base(file))))
	}
	return err
}

// runIvy downloads into the directory "jars" in the scratch directory. Spark includes Ivy, so Maven is not needed.
func (in *installer) runIvy(ctx context.Context, sparkHome, version string) error {
	java, err := new(runtimes.Table).FindJava()
	if err != nil {
		return err
	}
	root := ""
	if in.mavenRepository != "" {
		root = ` root="` + html.EscapeString(in.mavenRepository) + `"`
	}
	settings := `<ivysettings><settings defaultResolver="maven"/><resolvers><ibiblio name="maven" m2compatible="true"` + root + `/></resolvers></ivysettings>`
	if err := os.WriteFile(filepath.Join(in.scratch, "ivy.xml"), []byte(settings), 0o600); err != nil {
		return err
	}
	// The paths are relative, because Ivy gives brackets in them a meaning.
	cmd := in.command(ctx, java.Command[0], "-Djava.io.tmpdir=.", "-cp", filepath.Join(sparkHome, "jars/*"), "org.apache.ivy.Main",
		"-warn", "-settings", "ivy.xml", "-cache", "cache", "-dependency", "org.apache.hadoop", "hadoop-aws", version,
		"-confs", "default", "-retrieve", "jars/[organization]_[artifact]-[revision](-[classifier]).[ext]")
	var out bytes.Buffer
	cmd.Dir, cmd.Stdout = in.scratch, &out
	if err = cmd.Run(); err != nil {
		_, _ = in.std.Err.Write(ivyProgress.ReplaceAll(out.Bytes(), nil))
	}
	return err
}

// ivyProgress matches the lines with a dot for every few kilobytes, which no option turns off.
var ivyProgress = regexp.MustCompile(`(?m)^\.+.*\n?`)
