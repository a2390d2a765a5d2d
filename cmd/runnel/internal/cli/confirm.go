package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
)

// Confirm prints a warning, and returns nil if the user then types name. The command must have --yes.
func Confirm(ctx context.Context, in io.Reader, out io.Writer, warning, name string) error {
	if !Terminal(in) {
		return Usage("cannot ask for confirmation: standard input is not a terminal; add --yes")
	}
	fmt.Fprintf(out, "%s\nType %s to continue: ", warning, name)
	answer := make(chan string, 1)
	go func() { // Ctrl-C does not interrupt the read
		line, _ := bufio.NewReader(in).ReadString('\n')
		answer <- strings.TrimSpace(line)
	}()
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case line := <-answer:
		if line != name {
			return errors.New("not confirmed; nothing was changed")
		}
		return nil
	}
}
