package function

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/runnel-io/runnel/delivery/processing"
)

// wasm is a program for WASI that runs some instructions.
func wasm(instructions ...byte) []byte {
	text := func(s string) []byte { return append([]byte{byte(len(s))}, s...) }
	section := func(id byte, parts ...[]byte) []byte {
		content := slices.Concat(parts...)
		return append([]byte{id, byte(len(content))}, content...)
	}
	const wasi = "wasi_snapshot_preview1"
	body := slices.Concat([]byte{0}, instructions, []byte{0x0b})
	return slices.Concat(
		[]byte("\x00asm\x01\x00\x00\x00"),
		section(1, []byte{2, 0x60, 4, 0x7f, 0x7f, 0x7f, 0x7f, 1, 0x7f, 0x60, 0, 0}),
		section(2, []byte{2}, text(wasi), text("fd_read"), []byte{0, 0}, text(wasi), text("fd_write"), []byte{0, 0}),
		section(3, []byte{1, 1}),
		section(5, []byte{1, 0, 1}),
		section(7, []byte{2}, text("memory"), []byte{2, 0}, text("_start"), []byte{0, 2}),
		section(10, []byte{1, byte(len(body))}, body),
	)
}

// echo writes what it reads.
var echo = wasm(
	0x41, 0, 0x41, 16, 0x36, 2, 0, // the text is from byte 16 on
	0x41, 4, 0x41, 0xe8, 0xfb, 3, 0x36, 2, 0, // up to 65000 bytes
	0x41, 0, 0x41, 0, 0x41, 1, 0x41, 8, 0x10, 0, 0x1a, // fd_read(0, 0, 1, 8)
	0x41, 4, 0x41, 8, 0x28, 2, 0, 0x36, 2, 0, // as many as were read
	0x41, 1, 0x41, 0, 0x41, 1, 0x41, 8, 0x10, 1, 0x1a, // fd_write(1, 0, 1, 8)
)

func TestModules(t *testing.T) {
	dir := t.TempDir()
	for name, code := range map[string][]byte{
		"upper": echo, "loop": wasm(0x03, 0x40, 0x0c, 0, 0x0b), "trap": wasm(0x00), "text": []byte("text"),
	} {
		if err := os.WriteFile(filepath.Join(dir, name+".wasm"), code, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	all, err := OpenAll(Config{Dir: dir, Timeout: 5 * time.Second, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if answer, err := all.Invoke(t.Context(), theFunction, []byte(`{"a":1}`)); err != nil || string(answer) != `{"a":1}` {
			t.Errorf("%q, %v", answer, err)
		}
	}
	for name, code := range map[string]string{
		"trap": processing.CodeFailed, "text": processing.CodeFailed, "none": processing.CodeNoFunction,
	} {
		if _, err := all.Invoke(t.Context(), processing.Function{Name: name}, nil); codeOfError(err) != code {
			t.Errorf("%s: %v", name, err)
		}
	}
	impatient, err := OpenAll(Config{Dir: dir, Timeout: 200 * time.Millisecond, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := impatient.Invoke(t.Context(), processing.Function{Name: "loop"}, nil); codeOfError(err) != processing.CodeTimedOut {
		t.Errorf("loop: %v", err)
	}
	if err := errors.Join(all.Close(), impatient.Close()); err != nil {
		t.Error(err)
	}
	if _, err := all.Invoke(t.Context(), theFunction, nil); err == nil {
		t.Error("a function runs after the end")
	}
}
