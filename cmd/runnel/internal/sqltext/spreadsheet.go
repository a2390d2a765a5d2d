package sqltext

import (
	"regexp"
	"strings"
)

// SafeCSV is the format of CSV in which no cell is a formula. Its rules are those of the console's
// downloads, in console/src/ui/export.ts.
const SafeCSV = "safe-csv"

var (
	// Spreadsheets evaluate such a cell even in quotes, and some also take the full-width signs.
	formula        = regexp.MustCompile(`^([\t\r\n]|[\s\v\p{Z}\x{FEFF}]*[=+\-@＝＋－＠])`)
	negativeNumber = regexp.MustCompile(`^-\d+(\.\d+)?([eE][+-]?\d+)?$`)
)

// safeCell returns text as a field of SafeCSV. Semicolons and tabs are quoted too, because a
// spreadsheet may split at them, and the rest would begin a new cell.
func safeCell(text string) string {
	if formula.MatchString(text) && !negativeNumber.MatchString(text) {
		text = "'" + text
	}
	if text == "" || strings.ContainsAny(text, ",\";\t\r\n") {
		return Quote(text)
	}
	return text
}
