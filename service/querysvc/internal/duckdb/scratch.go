package duckdb

import (
	"bufio"
	"os"

	"github.com/runnel-io/runnel/stream"
)

// ScratchWriter returns a writer for a file in Dir that fails when the scratch space is used up.
func (s *Session) ScratchWriter(file *os.File) *bufio.Writer {
	return bufio.NewWriterSize(scratchFile{file, s}, 1<<20)
}

type scratchFile struct {
	file    *os.File
	session *Session
}

func (f scratchFile) Write(data []byte) (int, error) {
	if err := f.session.CheckScratch(); err != nil {
		return 0, err
	}
	n, err := f.file.Write(data)
	if err != nil {
		return n, stream.Wrap(stream.CodeInternal, err, "write a scratch file")
	}
	return n, nil
}
