package doctor

import (
	"os"
	"strings"

	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/internal/exec/runtimes"
)

// jobs checks what batch jobs need, if uploads are on. A missing program is a failure only if a flag asks for it.
func (f *findings) jobs(cfg *config.Server) {
	const check = "jobs"
	if !cfg.Uploads.Enabled {
		return
	}
	missing := func(what string, configured bool, err error) {
		for line := range strings.SplitSeq(err.Error(), "\n") {
			if problem, remedy, _ := strings.Cut(line, "; "); configured {
				f.Add(check, Fail, what+" cannot run: "+problem, remedy)
			} else {
				f.Add(check, OK, what+" are optional and unavailable: "+problem, remedy)
			}
		}
	}
	j, table := cfg.Applications.Jobs, new(runtimes.Table)
	wantsSpark := j.SparkHome != "" || j.SparkMaster != "" || j.SparkConf != "" || len(j.SparkJars) > 0
	python, err := table.FindPython(j.Python)
	if err != nil {
		missing("Python and Spark jobs", j.Python != "" || wantsSpark, err)
		return
	}
	f.Pass(check, "Python jobs run with %s %s", python.Command[0], python.Version)
	if python.Package("boto3") == "" && runtimes.SDKFor("python") == "" {
		f.Add(check, OK, "boto3 is optional and not installed; jobs need it for the catalog and for streams", runtimes.PythonModuleRemedy(python, "boto3"))
	}
	if _, err := os.ReadFile(j.SparkConf); err != nil && j.SparkConf != "" {
		f.Add(check, Fail, "Spark jobs cannot run: "+err.Error(), "correct --spark-conf")
	}
	spark, err := table.FindSpark(python, j.SparkHome, j.SparkJars)
	if err != nil {
		missing("Spark jobs", wantsSpark, err)
		return
	}
	f.Pass(check, "Spark jobs run with Spark %s in %s, on Java %s", spark.Version, spark.Home, spark.Java.Version)
	if have, want := spark.JarVersion("hadoop-aws"), spark.JarVersion("hadoop-client-api"); have != want && want != "" {
		f.Add(check, Warn, "hadoop-aws "+have+" does not match Spark's Hadoop", "replace it with version "+want)
	}
	if python.Package("pyarrow") == "" {
		f.Add(check, OK, "pyarrow is optional and not installed; Spark jobs need it for streams", runtimes.PythonModuleRemedy(python, "pyarrow"))
	}
}
