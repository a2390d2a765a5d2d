package client

import (
	"context"

	"google.golang.org/grpc"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

// Backups returns a BackupService client that applies this client's retry policy. It is a low-level
// API: to take a backup, use package backup.
func (c *Client) Backups() runnelv1.BackupServiceClient { return backups{c} }

type backups struct{ c *Client }

func again[Q, A any](ctx context.Context, c *Client, req Q, opts []grpc.CallOption,
	call func(runnelv1.BackupServiceClient, context.Context, Q, ...grpc.CallOption) (A, error),
) (answer A, err error) {
	err = c.look(ctx, func(ctx context.Context) error {
		var err error
		answer, err = call(runnelv1.NewBackupServiceClient(c.routing.next().conn), ctx, req, opts...)
		return err
	})
	return answer, err
}

func (b backups) FreezeStreams(ctx context.Context, req *runnelv1.FreezeStreamsRequest, opts ...grpc.CallOption) (*runnelv1.FreezeStreamsResponse, error) {
	return again(ctx, b.c, req, opts, runnelv1.BackupServiceClient.FreezeStreams)
}

// ThawStreams is no call to repeat: it can succeed only once.
func (b backups) ThawStreams(ctx context.Context, req *runnelv1.ThawStreamsRequest, opts ...grpc.CallOption) (resp *runnelv1.ThawStreamsResponse, err error) {
	err = b.c.change(ctx, func(ctx context.Context) error {
		var err error
		resp, err = runnelv1.NewBackupServiceClient(b.c.routing.next().conn).ThawStreams(ctx, req, opts...)
		return err
	})
	return resp, err
}

func (b backups) PinGroup(ctx context.Context, req *runnelv1.PinGroupRequest, opts ...grpc.CallOption) (*runnelv1.PinGroupResponse, error) {
	return again(ctx, b.c, req, opts, runnelv1.BackupServiceClient.PinGroup)
}

func (b backups) ListSegments(ctx context.Context, req *runnelv1.ListSegmentsRequest, opts ...grpc.CallOption) (*runnelv1.ListSegmentsResponse, error) {
	return again(ctx, b.c, req, opts, runnelv1.BackupServiceClient.ListSegments)
}

func (b backups) ReadRows(ctx context.Context, req *runnelv1.ReadRowsRequest, opts ...grpc.CallOption) (*runnelv1.ReadRowsResponse, error) {
	return again(ctx, b.c, req, opts, runnelv1.BackupServiceClient.ReadRows)
}

func (b backups) ReleaseGroup(ctx context.Context, req *runnelv1.ReleaseGroupRequest, opts ...grpc.CallOption) (*runnelv1.ReleaseGroupResponse, error) {
	return again(ctx, b.c, req, opts, runnelv1.BackupServiceClient.ReleaseGroup)
}
