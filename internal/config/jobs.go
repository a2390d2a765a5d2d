package config

import (
	"fmt"
	"regexp"

	"github.com/runnel-io/runnel/internal/config/appconfig"
)

func (d *Node) addJobs(s *Settings) {
	j := &d.Applications.Jobs
	s.Add(Setting{Name: "job-python", Usage: "the Python interpreter, a `FILE`, that runs batch jobs (default: the one from runnel install, or python3 on PATH)", Parse: optional(&j.Python)})
	s.Add(Setting{
		Name: "job-memory", Usage: "maximum `SIZE` of the memory of a Spark job, taken from --function-memory; other jobs get a quarter",
		Default: fmt.Sprintf("%dGiB", appconfig.DefaultJobMemoryBytes>>30), Parse: querySize(&j.MemoryBytes, 256),
	})
	s.Add(Setting{
		Name: "job-disk", Usage: "maximum `SIZE` of the temporary files of a batch job",
		Default: fmt.Sprintf("%dGiB", appconfig.DefaultJobDiskBytes>>30), Parse: querySize(&j.DiskBytes, 16),
	})
	s.Add(Setting{
		Name: "spark-home", Usage: "`DIR` of the Spark that runs batch jobs (default: $SPARK_HOME, the pyspark of --job-python, or found from spark-submit on PATH)",
		Parse: optional(&j.SparkHome),
	})
	s.Add(Setting{
		Name: "spark-jars", Usage: "comma-separated `DIRS` with jars for all Spark jobs, such as hadoop-aws (default: spark/jars in ~/.local/share/runnel-sdk or /usr/local/share/runnel-sdk)",
		Parse: func(text string) error { j.SparkJars = splitList(text); return nil },
	})
	s.Add(Setting{Name: "spark-conf", Usage: "`FILE` with settings for all Spark jobs, in the format of spark-defaults.conf", Parse: optional(&j.SparkConf)})
	s.Add(Setting{
		Name: "spark-master", Usage: "`URL` of a standalone Spark cluster for batch jobs, or local[THREADS] (default: Spark runs on the node)",
		Parse: matching(&j.SparkMaster, `spark://[^\s/@]+:\d+|local\[([1-9]\d*|\*)\]`, "spark://HOST:PORT or local[THREADS]"),
	})
	s.Add(Setting{
		Name: "spark-endpoint", Usage: "`URL` at which the Spark cluster reaches the AWS API (default: this node's advertised address)",
		Parse: matching(&j.SparkEndpoint, `https?://[^\s/@?#]+/?`, "http://HOST:PORT or https://HOST:PORT"),
	})
}

// matching accepts text that is empty or matches a pattern. Its error omits the text, which may contain a password.
func matching(p *string, pattern, form string) func(string) error {
	return func(text string) error {
		if text != "" && !regexp.MustCompile(`^(`+pattern+`)$`).MatchString(text) {
			return fmt.Errorf("must be %s", form)
		}
		*p = text
		return nil
	}
}
