// Package local holds the commands that need no client of the cluster: they work on certificates, key
// rings, backups and stopped nodes' data, or probe an admin port.
package local
