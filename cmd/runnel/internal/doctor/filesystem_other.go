//go:build !linux

package doctor

func fileSystem(string) (string, error) { return "", nil }
