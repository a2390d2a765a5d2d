package duckdb

import (
	"bufio"
	"strings"
	"testing"
)

func TestReadRows(t *testing.T) {
	const output = `"a""",,"","` + "\r\nEND\nlonger than the buffer" + `"` + "\n\n" + endMarker
	for end := range len(output) + 1 {
		var echo strings.Builder
		err := readRows(bufio.NewReaderSize(strings.NewReader(output[:end]), 16), func(row []*string) error {
			fields := make([]string, len(row))
			for i, value := range row {
				if value != nil {
					fields[i] = Identifier(*value)
				}
			}
			echo.WriteString(strings.Join(fields, ",") + "\n")
			return nil
		})
		if whole := end == len(output); whole != (err == nil) || whole && echo.String()+endMarker != output {
			t.Errorf("the first %d bytes: %q, %v", end, &echo, err)
		}
	}
}

func TestRowSizeIsLimited(t *testing.T) {
	err := readRows(bufio.NewReader(strings.NewReader(`"`+strings.Repeat("x", maxRowBytes+1))), nil)
	if err == nil || !strings.Contains(err.Error(), "larger than 32 MiB") {
		t.Error(err)
	}
}
