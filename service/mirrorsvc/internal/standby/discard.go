package standby

import "context"

// Discard deletes the standbys of a copy that is about to be deleted. Nothing would hold them afterwards.
func (s *Standby) Discard(ctx context.Context, name string) error {
	of, all, err := s.list(ctx, name)
	if err != nil {
		return err
	}
	for _, r := range all {
		if r.Mirrored && r.Kind != groupKind { // groups go with the stream
			if err := s.kind(r.Kind).Delete(ctx, of, r); err != nil {
				return about(r, err)
			}
		}
	}
	return nil
}
