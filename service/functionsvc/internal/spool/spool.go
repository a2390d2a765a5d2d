// Package spool keeps zip files on disk while a node works with them, so that they take no memory.
package spool

import (
	"context"
	"os"

	"github.com/runnel-io/runnel/internal/host/supervise"
)

// Dir is the directory whose disk holds the files. "" is the system's temporary directory.
type Dir string

// Create returns an empty file that is closed when ctx ends. It has no name, so a crash frees its space.
func (d Dir) Create(ctx context.Context) (*os.File, error) {
	file, err := os.CreateTemp(string(d), "function-upload-")
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, supervise.Func(ctx, func() { _ = file.Close() }))
	return file, os.Remove(file.Name())
}
