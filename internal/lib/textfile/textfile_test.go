package textfile

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf16"
	"unicode/utf8"
)

func gzipped(text string) string {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	_, _ = w.Write([]byte(text))
	_ = w.Close()
	return b.String()
}

func encoded(order binary.ByteOrder, units any) string {
	b, _ := binary.Append(nil, order, units)
	return string(b)
}

func inUTF16(order binary.ByteOrder, text string) string {
	return encoded(order, utf16.Encode([]rune(text)))
}

// forms returns the ways to save a text that has LF line ends.
func forms(clean string) map[string]string {
	crlf := strings.ReplaceAll(clean, "\n", "\r\n")
	return map[string]string{
		"BOM":           "\ufeff" + clean,
		"CRLF":          "\ufeff" + crlf,
		"CR":            "\ufeff" + strings.ReplaceAll(clean, "\n", "\r"),
		"concatenated":  "\ufeff" + strings.ReplaceAll(clean, "\n", "\n\ufeff"),
		"UTF-16LE":      inUTF16(binary.LittleEndian, "\ufeff"+crlf),
		"UTF-16BE":      inUTF16(binary.BigEndian, "\ufeff"+clean),
		"UTF-32LE":      encoded(binary.LittleEndian, []rune("\ufeff"+clean)),
		"UTF-32BE":      encoded(binary.BigEndian, []rune("\ufeff"+crlf)),
		"gzip":          gzipped("\ufeff" + clean),
		"gzip members":  gzipped("\ufeff"+clean[:len(clean)/2]) + gzipped("") + gzipped(clean[len(clean)/2:]),
		"gzip of UTF16": gzipped(inUTF16(binary.LittleEndian, "\ufeff"+crlf)),
	}
}

// errWouldBlock stands for a pipe whose writer has nothing more to say yet.
var errWouldBlock = errors.New("would block")

type livePipe struct {
	io.Reader
	blocked bool
}

func (p *livePipe) Read(b []byte) (int, error) {
	n, err := p.Reader.Read(b)
	if errors.Is(err, io.EOF) {
		p.blocked, err = true, errWouldBlock
	}
	return n, err
}

func TestEveryFormGivesTheCleanText(t *testing.T) {
	const clean = "id,name\n\n1,café 🙂\n\uff21\n"
	all := forms(clean)
	all["clean"] = clean
	all["UTF-16LE without a mark"] = inUTF16(binary.LittleEndian, clean)
	all["UTF-16BE without a mark"] = inUTF16(binary.BigEndian, clean)
	for name, saved := range all {
		for _, r := range []io.Reader{strings.NewReader(saved), iotest.OneByteReader(strings.NewReader(saved))} {
			if got, err := ReadAll(r, 100); string(got) != clean || err != nil {
				t.Errorf("%s: got %q, %v", name, got, err)
			}
		}
		if err := iotest.TestReader(NewReader(strings.NewReader(saved)), []byte(clean)); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestCompleteLinesDoNotWaitForMoreInput(t *testing.T) {
	for _, clean := range []string{"\n", "a\n", "P\n", "one\ntwo\n"} {
		all := forms(clean)
		all["clean"] = clean
		delete(all, "CR") // a line feed may still follow
		for name, saved := range all {
			pipe := &livePipe{Reader: strings.NewReader(saved)}
			r, buf, got := NewReader(pipe), make([]byte, 100), ""
			for got != clean && !pipe.blocked {
				n, _ := r.Read(buf)
				got += string(buf[:n])
			}
			if pipe.blocked {
				t.Errorf("%s: waited for more input before returning %q", name, clean)
			}
		}
	}
}

func TestLoneCRInTextWithLineFeeds(t *testing.T) {
	for saved, want := range map[string]string{
		"10%\r100%\ndone\n":   "10%\r100%\ndone\n",
		"start\r\n1\r2\r\n\r": "start\n1\r2\n\r",
		"a\r\r\nb\r\r\n":      "a\nb\n",
	} {
		for _, r := range []io.Reader{strings.NewReader(saved), iotest.OneByteReader(strings.NewReader(saved))} {
			if got, err := ReadAll(r, 100); string(got) != want || err != nil {
				t.Errorf("%q: got %q, %v", saved, got, err)
			}
		}
	}
}

func TestRejections(t *testing.T) {
	whole := gzipped("one\ntwo\n")
	for saved, want := range map[string]string{
		whole[:len(whole)-3]:                 "line 3: the gzip data is truncated",
		whole + "trailing garbage":           "gzip data is truncated or corrupt",
		gzipMagic:                            "gzip data is truncated",
		gzipped(whole):                       "compressed twice",
		gzipped(strings.Repeat("x", 1<<20)):  "longer than the limit of 100 bytes",
		"PK\x03\x04rest":                     "ZIP archive",
		"BZh11AY&SYrest":                     "bzip2",
		"\xff\xfea\x00\n\x00b":               "line 2: the UTF-16 text ends in the middle",
		"\xff\xfea\x00\n\x00\x00\xd8b\x00":   "line 2: bytes 00 D8 62 00 are not valid UTF-16",
		"\xff\xfe\x00\x00\xff\xff\xff\xff\n": "not valid UTF-32",
	} {
		if _, err := ReadAll(strings.NewReader(saved), 100); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.30q: got %v, want %q", saved, err, want)
		}
	}
}

func TestCheckJSON(t *testing.T) {
	for text, want := range map[string]string{
		"{\n\"a\": 1,\n}":          "line 3: not JSON: invalid character '}' looking for beginning of object key string; remove the trailing comma",
		"{\n// note\n}":            "JSON has no comments",
		"{“a”: 1}":                 "straight double quotes",
		"{\n\"a\": \"caf\xe9\"\n}": "line 2: byte 0xE9 is not valid UTF-8",
		"{\n\"a\": 1\n\n":          "line 2: not JSON: unexpected end",
		"":                         "line 1: not JSON",
	} {
		if err := CheckJSON([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
	if err := CheckJSON([]byte(`{"a": "\"é\n"}`)); err != nil {
		t.Error(err)
	}
}

func FuzzReadAll(f *testing.F) {
	for _, saved := range forms("a\n🙂\n") {
		f.Add(saved)
	}
	f.Add("a\nb")
	f.Fuzz(func(t *testing.T, input string) {
		const limit = 1 << 16
		got, _ := ReadAll(strings.NewReader(input), limit)
		if len(got) > limit {
			t.Errorf("got %q", got)
		}
		_ = CheckJSON(got) // must not panic
		if len(input) > limit || !utf8.ValidString(input) || strings.ContainsAny(input, "\r\x00\ufeff") {
			return
		}
		for name, saved := range forms(input) {
			if got, err := ReadAll(strings.NewReader(saved), limit); string(got) != input || err != nil {
				t.Errorf("%s of %q: got %q, %v", name, input, got, err)
			}
		}
	})
}
