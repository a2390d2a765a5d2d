//go:build !linux

package iobuf

func mapHuge(int) (buf []byte, free func()) { return nil, nil }
