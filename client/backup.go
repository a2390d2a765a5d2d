package client

import runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"

// Backups returns a BackupService client that applies this client's retry policy. It is a low-level
// API: to take a backup, use package backup.
func (c *Client) Backups() runnelv1.BackupServiceClient {
	return runnelv1.NewBackupServiceClient(serviceConn{c})
}
