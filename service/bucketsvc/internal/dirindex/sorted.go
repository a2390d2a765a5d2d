package dirindex

import (
	"bufio"
	"container/heap"
	"io"
	"os"
	"slices"
	"sort"
)

// sortedFile is a section of a file that holds names in order, each followed by a zero byte.
type sortedFile struct {
	file       *os.File
	begin, end int64
}

// cursor reads the names of a sortedFile.
type cursor struct {
	from *bufio.Reader
	name string
	err  error
}

func (s *sortedFile) cursor(offset int64, buffer int) *cursor {
	return &cursor{from: bufio.NewReaderSize(io.NewSectionReader(s.file, offset, s.end-offset), buffer)}
}

func (c *cursor) next() bool {
	name, err := c.from.ReadString(0)
	if err == nil {
		c.name = name[:len(name)-1]
	} else if err != io.EOF {
		c.err = err
	}
	return err == nil
}

// page returns up to limit names that are not less than from, and the name after them.
func (s *sortedFile) page(from string, limit int) (names []string, next string, err error) {
	const block = 1024
	// Find the first block after whose end the next whole name is too great.
	offset := s.begin + block*int64(sort.Search(int((s.end-s.begin)/block), func(i int) bool {
		c := s.cursor(s.begin+int64(i+1)*block, block)
		c.next()                           // the rest of a name
		return !c.next() || c.name >= from // a read error only moves the start back
	}))
	c := s.cursor(offset, 16*block)
	if offset > s.begin {
		c.next()
	}
	for c.err == nil && c.next() {
		if len(names) == limit {
			return names, c.name, nil
		}
		if c.name >= from {
			names = append(names, c.name)
		}
	}
	return names, "", c.err
}

// sortDirectory is an external merge sort of the names in dir. It appends sorted runs to one scratch
// file, and then their merge.
func sortDirectory(dir *os.File, runBytes int, scratch func() (*os.File, error)) (_ *sortedFile, err error) {
	file, err := scratch()
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			file.Close()
		}
	}()
	w := &runWriter{to: bufio.NewWriterSize(file, 64<<10), run: sortedFile{file: file}}
	var (
		runs  []*sortedFile
		names []string
		size  int
	)
	spill := func() {
		slices.Sort(names)
		for _, name := range names {
			w.write(name)
		}
		runs, names, size = append(runs, w.endRun()), names[:0], 0
	}
	for name, err := range Scan(dir) {
		if err != nil {
			return nil, err
		}
		const overhead = 24 // of a string in a slice
		if names, size = append(names, name), size+len(name)+overhead; size >= runBytes {
			spill()
		}
	}
	spill()
	if err := w.to.Flush(); err != nil || len(runs) == 1 {
		return runs[0], err
	}
	if err := merge(runs, w); err != nil {
		return nil, err
	}
	return w.endRun(), w.to.Flush()
}

type runWriter struct {
	to  *bufio.Writer // reports errors when it is flushed
	run sortedFile
}

func (w *runWriter) write(name string) {
	_, _ = w.to.WriteString(name)
	_ = w.to.WriteByte(0)
	w.run.end += int64(len(name)) + 1
}

func (w *runWriter) endRun() *sortedFile {
	run := w.run
	w.run.begin = run.end
	return &run
}

func merge(runs []*sortedFile, w *runWriter) error {
	var open cursors
	for _, run := range runs {
		if c := run.cursor(run.begin, 8<<10); c.next() {
			heap.Push(&open, c)
		} else if c.err != nil {
			return c.err
		}
	}
	for len(open) > 0 {
		c := open[0]
		switch w.write(c.name); {
		case c.next():
			heap.Fix(&open, 0)
		case c.err != nil:
			return c.err
		default:
			heap.Pop(&open)
		}
	}
	return nil
}

// cursors is a heap that has the least name on top.
type cursors []*cursor

func (h cursors) Len() int           { return len(h) }
func (h cursors) Less(i, j int) bool { return h[i].name < h[j].name }
func (h cursors) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *cursors) Push(c any)        { *h = append(*h, c.(*cursor)) }
func (h *cursors) Pop() (c any)      { c, *h = (*h)[len(*h)-1], (*h)[:len(*h)-1]; return c }
