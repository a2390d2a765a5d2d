package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"time"
)

// PruneOptions are what Prune needs. Keep, Random and Now are needed.
type PruneOptions struct {
	Keep   int // backups of each cluster, the newest
	Random io.Reader
	Now    func() time.Time
	// Interrupted says that nothing else is at work in the place: notes that tell so
	// were left by something that was interrupted.
	Interrupted bool
	// Progress is told how many of the files that go are gone; may be nil.
	Progress func(done, total int)
}

// Pruned is what Prune has done.
type Pruned struct {
	Removed []string // backups, oldest first
	Kept    int      // backups
	Files   int      // pieces that are gone
}

// Prune removes all but the newest backups of each cluster, and then the pieces that
// none of those that stay needs. Whenever it ends, what stays is whole, and the next
// one goes on. It removes nothing if there is a manifest that it can not read.
func Prune(ctx context.Context, in Place, o PruneOptions) (Pruned, error) {
	if o.Keep < 1 {
		return Pruned{}, errors.New("prune must keep at least one backup")
	}
	if _, err := Load(ctx, in, ""); errors.Is(err, ErrNotFound) {
		return Pruned{}, err // before anything is written in what may be another place
	}
	salt, err := salted(o.Random)
	if err != nil {
		return Pruned{}, err
	}
	if o.Interrupted {
		if err := each(ctx, in, busyPrefix, in.Delete); err != nil {
			return Pruned{}, fmt.Errorf("remove leftover files in %s: %w", busyPrefix, err)
		}
	}
	leave, err := enter(ctx, in, newID(o.Now(), salt), pruningNote, "")
	if err != nil {
		return Pruned{}, err
	}
	done, err := prune(ctx, in, o)
	return done, errors.Join(err, leave(context.WithoutCancel(ctx)))
}

func prune(ctx context.Context, in Place, o PruneOptions) (Pruned, error) {
	keep, remove, err := sort(ctx, in, o.Keep)
	if err != nil {
		return Pruned{}, err
	}
	needed, err := noted(ctx, in)
	if err != nil {
		return Pruned{}, err
	}
	for _, m := range keep {
		m.each(func(p Piece) { needed[p.SHA256] = true })
	}
	done := Pruned{Kept: len(keep)}
	for _, m := range remove {
		if err := in.Delete(ctx, manifestPrefix+m.ID+manifestSuffix); err != nil {
			return done, fmt.Errorf("remove backup %s: %w", m.ID, err)
		}
		done.Removed = append(done.Removed, m.ID)
	}
	var files []string
	err = in.List(ctx, dataPrefix, func(name string) error {
		if !needed[path.Base(name)] {
			files = append(files, name)
		}
		return nil
	})
	if err != nil {
		return done, fmt.Errorf("list %s: %w", dataPrefix, err)
	}
	for _, name := range files {
		if err := in.Delete(ctx, name); err != nil {
			return done, fmt.Errorf("remove %s: %w", name, err)
		}
		done.Files++
		if o.Progress != nil {
			o.Progress(done.Files, len(files))
		}
	}
	return done, nil
}

// sort tells which backups stay and which go.
func sort(ctx context.Context, in Place, most int) (keep, remove []*Manifest, err error) {
	entries, _, err := List(ctx, in)
	if err != nil {
		return nil, nil, err
	}
	left := map[string]int{} // by cluster, of those that are newer
	for i := len(entries) - 1; i >= 0; i-- {
		e := entries[i]
		if e.Err != nil {
			return nil, nil, fmt.Errorf("nothing was pruned: cannot tell which files backup %s needs; delete that backup if it is unusable: %w", e.ID, e.Err)
		}
		if left[e.Manifest.Cluster]++; left[e.Manifest.Cluster] <= most {
			keep = append(keep, e.Manifest)
		} else {
			remove = append([]*Manifest{e.Manifest}, remove...)
		}
	}
	return keep, remove, nil
}

// noted are the pieces of interrupted backups, which the next one uses. A note that
// can not be read is of no use.
func noted(ctx context.Context, in Place) (map[string]bool, error) {
	pieces := map[string]bool{}
	names, err := ids(ctx, in, partialPrefix)
	if err != nil {
		return nil, err
	}
	for _, id := range names {
		name := partialPrefix + id + manifestSuffix
		m, err := load(ctx, in, name)
		switch {
		case err == nil:
			m.each(func(p Piece) { pieces[p.SHA256] = true })
		case errors.Is(err, ErrDamaged):
			if err := in.Delete(ctx, name); err != nil {
				return nil, fmt.Errorf("remove %s: %w", name, err)
			}
		default:
			return nil, err
		}
	}
	return pieces, nil
}

// each does something with all files below a prefix, listed before.
func each(ctx context.Context, in Place, prefix string, do func(context.Context, string) error) error {
	var names []string
	err := in.List(ctx, prefix, func(name string) error {
		names = append(names, name)
		return nil
	})
	for _, name := range names {
		err = errors.Join(err, do(ctx, name))
	}
	return err
}
