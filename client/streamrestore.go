package client

import runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"

// StreamRestores returns a StreamRestoreService client that applies this client's retry policy. It is
// a low-level API: to restore a stream, run "runnel stream restore".
func (c *Client) StreamRestores() runnelv1.StreamRestoreServiceClient {
	return runnelv1.NewStreamRestoreServiceClient(unaryConn{c, idempotent})
}
