//go:build !linux

package storage

func withDirectWrites(fs FS) FS { return fs }
