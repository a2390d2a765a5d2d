//go:build !linux

package dirindex

import "os"

// watcher watches nothing, so indexes are validated by change time.
type watcher struct{}

func (*watcher) add(*os.File) int  { return 0 }
func (*watcher) remove(int)        {}
func (*watcher) drain(func(event)) {}
func (*watcher) close()            {}
