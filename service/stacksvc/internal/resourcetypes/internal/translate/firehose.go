package translate

// DestinationDefaults returns the values that undo settings, because UpdateDestination keeps what it is not given.
func DestinationDefaults(destination string) object {
	off, retrySeconds, backupMode := object{"Enabled": false}, 300, "FailedDataOnly"
	switch destination {
	case "Redshift":
		retrySeconds, backupMode = 3600, "Disabled"
	case "ExtendedS3":
		backupMode = "Disabled"
	case "Splunk":
		backupMode = "FailedEventsOnly"
	case "Elasticsearch", "Amazonopensearchservice", "AmazonOpenSearchServerless":
		backupMode = "FailedDocumentsOnly"
	}
	return object{
		"Prefix": "", "ErrorOutputPrefix": "", "FileExtension": "", "CustomTimeZone": "UTC", "CompressionFormat": "UNCOMPRESSED",
		"BufferingHints": object{}, "RequestConfiguration": object{}, "S3BackupMode": backupMode,
		"EncryptionConfiguration":  object{"NoEncryptionConfig": "NoEncryption"},
		"CloudWatchLoggingOptions": off, "ProcessingConfiguration": off, "SecretsManagerConfiguration": off,
		"DataFormatConversionConfiguration": off, "DynamicPartitioningConfiguration": off,
		"RetryOptions": object{"DurationInSeconds": retrySeconds}, "DurationInSeconds": retrySeconds,
		"IndexRotationPeriod": "OneDay", "TypeName": "", "DocumentIdOptions": object{"DefaultDocumentIdFormat": "FIREHOSE_DEFAULT"},
		"HECAcknowledgmentTimeoutInSeconds": 180, "AppendOnly": false, "DestinationTableConfigurationList": []any{},
	}
}

// CompleteHints fills in the buffering hints, of which a template may give one and the API needs both.
func CompleteHints(name string, destination object) {
	defaults := object{"SizeInMBs": 5, "IntervalInSeconds": 300}
	switch conversion := destination.Object("DataFormatConversionConfiguration"); {
	case name == "Splunk":
		defaults["IntervalInSeconds"] = 60
	case conversion != nil && conversion.Text("Enabled") != "false":
		defaults["SizeInMBs"] = 128
	case destination.Bool("DynamicPartitioningConfiguration.Enabled"):
		defaults["SizeInMBs"] = 64
	}
	if destination.Has("BufferingHints") {
		destination["BufferingHints"] = defaults.With(destination.Object("BufferingHints"))
	}
	for bucket := range destination.Pick("S3Configuration S3BackupConfiguration") {
		CompleteHints("S3", destination.Object(bucket))
	}
}
