//go:build !unix

package directory

// rename checks the target's directory first. Without renameat, it misses a link that appears after that.
func (s *Store) rename(file, name string) error {
	to, err := s.openParent(name)
	if err != nil {
		return err
	}
	defer to.Close()
	return s.root.Rename(file, name)
}
