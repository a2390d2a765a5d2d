package shape

import (
	"fmt"
	"strings"
)

// Got is the form in which a value arrived.
type Got uint8

// The forms of values on the wire.
const (
	GotString Got = iota
	GotNumber
	GotBoolean
	GotList
	GotMap // or a structure: the wire does not tell them apart
	GotBlob
)

var javaClass = map[Got]string{
	GotString:  "class java.lang.String",
	GotNumber:  "class com.amazon.coral.value.json.numbers.TruncatingBigNumber",
	GotBoolean: "class java.lang.Boolean",
	GotBlob:    "class java.nio.HeapByteBuffer",
}

// takes are the forms that each kind accepts, a bit for each.
var takes = [...]uint8{
	String: 1 << GotString, Blob: 1<<GotString | 1<<GotBlob, Integer: 1 << GotNumber, Long: 1 << GotNumber, Double: 1 << GotNumber,
	Boolean: 1<<GotBoolean | 1<<GotString, Timestamp: 1 << GotNumber, List: 1 << GotList, Map: 1 << GotMap, Structure: 1 << GotMap,
	Document: 1 << GotMap,
}

// Mismatch is the service's message for a value whose form does not fit its
// kind, "" if it fits. The words are the service's own.
func Mismatch(want Kind, got Got) string {
	const (
		list      = "Start of list found where not expected"
		structure = "Start of structure or map found where not expected."
	)
	switch {
	case takes[want]&(1<<got) != 0:
		return ""
	case got == GotList:
		return list
	case got == GotMap:
		return structure
	case want == List:
		return "Expected list or null"
	case want == Map || want == Document:
		return "Expected map or null"
	case want == Structure:
		return "Expected null"
	}
	return Unlike(want, got)
}

// Unlike is the service's message for a scalar where another is wanted.
func Unlike(want Kind, got Got) string {
	switch want {
	case Timestamp:
		return javaClass[got] + " can not be converted to milliseconds since epoch"
	case Blob:
		return javaClass[got] + " can not be converted to a Blob"
	}
	return fmt.Sprintf("%s can not be converted to an %s", javaClass[got], want)
}

// BooleanText converts a string where a boolean is expected.
func BooleanText(text string) (value bool, mismatch string) {
	up := strings.ToUpper(text)
	switch up {
	case "TRUE", "YES", "1":
		return true, ""
	case "FALSE", "NO", "0":
		return false, ""
	}
	return false, fmt.Sprintf("'%s' can not be converted to an Boolean", Clip(up))
}

// maxEcho bounds how much of a bad value an error message repeats.
const maxEcho = 64 << 10

// Clip is s, cut where an error message must not grow further.
func Clip(s string) string {
	if len(s) <= maxEcho {
		return s
	}
	return strings.ToValidUTF8(s[:maxEcho], "") + "..."
}
