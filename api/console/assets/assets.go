// Package assets embeds the built web console. The files are generated from console/ and committed,
// so that building Runnel does not need Node.js.
package assets

import (
	"embed"
	"io/fs"
)

//go:embed all:dist
var dist embed.FS

// FS returns the console's files. Each is compressed with gzip and has the suffix .gz.
func FS() fs.FS {
	files, _ := fs.Sub(dist, "dist") // fails only for an invalid name
	return files
}
