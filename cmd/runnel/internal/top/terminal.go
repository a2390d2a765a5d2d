package top

import (
	"errors"
	"fmt"
	"io"
	"os"

	"golang.org/x/term"

	"github.com/runnel-io/runnel/internal/lib/termsafe"
)

// ErrNoTerminal tells that nobody looks, or can press a key.
var ErrNoTerminal = errors.New("standard input and output must be a terminal")

// Terminal has the terminal of a process send keys as they are pressed, until restore.
func Terminal(in io.Reader, out io.Writer) (s Screen, restore func(), err error) {
	keys, isIn := in.(*os.File)
	page, isOut := termsafe.Unwrap(out).(*os.File)
	if !isIn || !isOut || !term.IsTerminal(int(keys.Fd())) || !term.IsTerminal(int(page.Fd())) {
		return Screen{}, nil, ErrNoTerminal
	}
	before, err := term.MakeRaw(int(keys.Fd()))
	if err != nil {
		return Screen{}, nil, fmt.Errorf("set up the terminal: %w", err)
	}
	pressed := make(chan byte)
	go read(keys, pressed) // ends with the process: a read of a terminal can not be called off
	size := func() (width, height int) {
		width, height, err := term.GetSize(int(page.Fd()))
		if err != nil {
			return 0, 0
		}
		return width, height
	}
	return Screen{Out: page, Size: size, Keys: pressed}, func() { _ = term.Restore(int(keys.Fd()), before) }, nil
}

func read(from io.Reader, to chan<- byte) {
	defer close(to)
	var b [1]byte
	for {
		if _, err := from.Read(b[:]); err != nil {
			return
		}
		to <- b[0]
	}
}
