package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
)

// Who takes a backup must not lose a piece that no manifest names yet, and who
// prunes must not miss a manifest that is about to come. So each writes a note first
// and looks for those of the other then: of two that begin together at least one
// sees the other.

const (
	busyPrefix  = "busy/"
	takingNote  = "take-"
	pruningNote = "prune-"
)

// ErrBusy is matched when something else is, or was when it was interrupted, at work
// in the place.
var ErrBusy = errors.New("the backup location is locked by another operation, running or interrupted")

// enter notes that work has begun, unless a note with a prefix is there that is none
// of ours. leave removes the note.
func enter(ctx context.Context, in Place, id, kind, others string) (leave func(context.Context) error, err error) {
	note := busyPrefix + kind + id
	if err := in.Put(ctx, note, []byte("runnel\n")); err != nil {
		return nil, fmt.Errorf("write %s: %w", note, err)
	}
	leave = func(ctx context.Context) error { return in.Delete(ctx, note) }
	err = in.List(ctx, busyPrefix, func(name string) error {
		if name != note && strings.HasPrefix(name, busyPrefix+others) {
			return fmt.Errorf("%w: found lock marker %s", ErrBusy, name)
		}
		return nil
	})
	if err != nil {
		return nil, errors.Join(err, leave(context.WithoutCancel(ctx)))
	}
	return leave, nil
}

func salted(random io.Reader) (salt [4]byte, err error) {
	_, err = io.ReadFull(random, salt[:])
	return salt, err
}
