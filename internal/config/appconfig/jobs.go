package appconfig

// The default limits of one batch job.
const (
	DefaultJobMemoryBytes = 2 << 30
	DefaultJobDiskBytes   = 10 << 30
)

// Jobs configures how batch jobs run. Programs that it does not name are searched for.
type Jobs struct {
	Python      string
	MemoryBytes int64 // of a Spark job
	DiskBytes   int64 // for the temporary files of a job

	SparkHome     string
	SparkJars     []string // directories
	SparkConf     string   // a properties file
	SparkMaster   string   // "" runs Spark on the node
	SparkEndpoint string   // of the AWS API, for a cluster's executors
}
