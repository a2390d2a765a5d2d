package archive

import (
	"errors"
	"fmt"
	"path"
	"strings"
)

type link struct{ path, target string }

func (a *Archive) addLink(f file) error {
	if f.entry.UncompressedSize64 > maxPathBytes {
		return fmt.Errorf("the link's target is longer than %d bytes", maxPathBytes)
	}
	var target strings.Builder
	if err := f.copyTo(&target); err != nil {
		return err
	}
	a.links = append(a.links, link{f.path, target.String()})
	return a.addPath(f.path, false)
}

var errLeaves = errors.New("it leads out of the zip file; store the file that it points to")

// checkLink needs all paths of the archive. It lets ".." step only out of a real directory below the
// root. Every other step leads down or through another checked link, so no chain of links can leave
// the archive. A target need not exist.
func (a *Archive) checkLink(l link) error {
	parts := strings.Split(l.target, "/")
	switch {
	case l.target == "" || strings.Contains(l.target, "\x00") || len(parts) > 2*maxDepth:
		return errors.New("the target is not a valid path")
	case parts[0] == "":
		return errLeaves
	}
	at := path.Dir(l.path)
	for _, part := range parts {
		switch {
		case part == ".." && at == ".":
			return errLeaves
		case part == ".." && !a.isDir[at]:
			return fmt.Errorf(`".." follows %.200q, which is not a directory, so the link may lead out of the zip file`, at)
		}
		at = path.Join(at, part)
	}
	return nil
}
