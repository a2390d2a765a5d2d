package analytics

import (
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
)

// unsupportedOperations returns the rest of version 2, so that SDKs get an error that they model.
func unsupportedOperations() (all []awsapi.Operation) {
	for _, name := range []string{
		"CreateApplicationPresignedUrl", "CreateApplicationSnapshot", "CreateSnapshot", "DeleteApplicationSnapshot",
		"DeleteSnapshot", "DescribeApplicationOperation", "DescribeApplicationSnapshot", "DescribeApplicationVersion",
		"DescribeSnapshot", "DescribeSnapshotOperation", "ExportSnapshot", "ImportSnapshot", "ListApplicationOperations",
		"ListApplicationSnapshots", "ListApplicationVersions", "ListSnapshotOperations", "ListSnapshots",
		"RollbackApplication", "UpdateApplicationMaintenanceConfiguration",
	} {
		all = append(all, awsapi.Operation{
			Name: name, Input: structure(), AnyCaller: true,
			Handle: func(context.Context, *awsapi.Request) (shape.Reply, error) { return nil, unsupported(name) },
		})
	}
	return all
}

func unsupported(what string) error {
	return &awsapi.Error{Code: codeUnsupported, Message: what + " is not supported. Runnel runs SQL applications (" + sqlRuntime + ") only."}
}

// flinkOnly declares a structure that requests must not have.
func flinkOnly(name string) shape.Member { return shapes.Unsupported(name, structure()) }
