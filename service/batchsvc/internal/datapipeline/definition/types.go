package definition

import (
	"slices"
	"strings"
)

// The types of objects that other packages tell apart.
const (
	ShellActivity        = "ShellCommandActivity"
	SQLActivity          = "SqlActivity"
	RedshiftCopyActivity = "RedshiftCopyActivity"
	BucketNode           = "S3DataNode"
	TableNode            = "DynamoDBDataNode"
	Alarm                = "SnsAlarm"
)

// A class is the types that a reference can point to. Its value is for error messages.
const (
	classActivity     = "an activity"
	classData         = "a data node"
	classDatabase     = "a database"
	classFormat       = "a data format"
	classMachine      = "a resource"
	classPrecondition = "a precondition"
	classSchedule     = "a Schedule"
	classAlarm        = "an SnsAlarm"
)

const (
	commonFields   = "type parent schedule scheduleType role resourceRole pipelineLogUri failureAndRerunMode maxActiveInstances "
	activityFields = "input output dependsOn precondition runsOn workerGroup maximumRetries retryDelay attemptTimeout reportProgressTimeout onFail onSuccess "
	dataFields     = "dependsOn precondition runsOn workerGroup "
	sqlNodeFields  = dataFields + "database table schemaName createTableSql selectQuery insertQuery connectionString username *password"
	databaseFields = "databaseName username *password region "
	// Machines are the node, so their sizes and networks have no effect.
	machineFields = "terminateAfter region availabilityZone subnetId keyPair initTimeout maximumRetries retryDelay actionOnResourceFailure actionOnTaskFailure useOnDemandOnLastAttempt "
	waitingFields = "preconditionTimeout retryDelay "
)

type objectType struct{ class, fields string }

var types = map[string]objectType{
	ShellActivity:        {classActivity, activityFields + "command scriptUri scriptArgument stage stdout stderr"},
	SQLActivity:          {classActivity, activityFields + "database script scriptUri scriptArgument queue"},
	"CopyActivity":       {classActivity, activityFields},
	RedshiftCopyActivity: {classActivity, activityFields + "insertMode commandOptions transformSql queue"},

	BucketNode:         {classData, dataFields + "directoryPath filePath manifestFilePath dataFormat compression s3EncryptionType"},
	TableNode:          {classData, dataFields + "tableName region readThroughputPercent writeThroughputPercent"},
	"SqlDataNode":      {classData, sqlNodeFields},
	"MySqlDataNode":    {classData, sqlNodeFields}, // the older name, which definitions use for any database
	"RedshiftDataNode": {classData, dataFields + "database tableName schemaName createTableSql primaryKeys"},

	"RedshiftDatabase": {classDatabase, databaseFields + "clusterId connectionString"},
	"RdsDatabase":      {classDatabase, databaseFields + "rdsInstanceId jdbcDriverJarUri"},
	"JdbcDatabase":     {classDatabase, databaseFields + "connectionString jdbcDriverClass jdbcDriverJarUri"},

	"CSV": {classFormat, "column escapeChar"},
	"TSV": {classFormat, "column escapeChar columnSeparator recordSeparator"},

	"Ec2Resource": {classMachine, machineFields + "instanceType imageId securityGroups securityGroupIds associatePublicIpAddress spotBidPrice logUri"},
	"EmrCluster":  {classMachine, machineFields + "releaseLabel amiVersion masterInstanceType coreInstanceType coreInstanceCount taskInstanceType taskInstanceCount"},

	"Exists":              {classPrecondition, waitingFields},
	"S3KeyExists":         {classPrecondition, waitingFields + "s3Key"},
	"S3PrefixNotEmpty":    {classPrecondition, waitingFields + "s3Prefix"},
	"DynamoDBTableExists": {classPrecondition, waitingFields + "tableName"},
	"DynamoDBDataExists":  {classPrecondition, waitingFields + "tableName"},

	"Schedule": {classSchedule, "period startAt startDateTime endDateTime occurrences"},
	Alarm:      {classAlarm, "topicArn subject message"},
}

// referenceFields has the classes that each field can refer to.
var referenceFields = map[string][]string{
	"input": {classData}, "output": {classData}, "dependsOn": {classActivity, classData}, "precondition": {classPrecondition},
	"runsOn": {classMachine}, "schedule": {classSchedule}, "database": {classDatabase}, "dataFormat": {classFormat},
	"onFail": {classAlarm}, "onSuccess": {classAlarm},
}

// hasField reports whether a type supports a field. An object without a type is a parent, and can have those of any.
func hasField(typeName, key string) bool {
	if typeName == "" {
		for name := range types {
			if hasField(name, key) {
				return true
			}
		}
	}
	return isUserField(key) || slices.Contains(strings.Fields(commonFields+types[typeName].fields), key)
}
