// Package backup takes a cluster's data to a place outside of it, and tells what
// lies there. A backup is a manifest that names pieces: files of rows, named by
// the hash of what they hold. Pieces are shared: a segment that takes no more
// blocks is written once, and later backups of the cluster name the same pieces.
// A backup is there when its manifest is; whatever an interrupted one has left
// counts for nothing, and is used by the next one.
//
// How a cluster is asked for its rows is the Source; package restore makes a data
// directory of a backup. docs/internals/formats/backup.md draws the files.
package backup
