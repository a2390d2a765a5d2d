package runner

import (
	"encoding/json"
	"regexp"
)

// Handlers written for Lambda often name /tmp. A private one would need a mount namespace, which
// containers forbid, and the machine's holds the files of other programs.
const tmpHint = "Functions cannot use /tmp on Runnel. Use the directory in $TMPDIR: tempfile.gettempdir(), os.tmpdir() or os.TempDir()."

// deniedTmp matches the error messages of Python, Node.js and Go.
var deniedTmp = regexp.MustCompile(`[Pp]ermission denied(:|, \w+) '/tmp[/']| /tmp/[^ "]*: permission denied`)

// appendToMessage adds text to the errorMessage of an error object. It leaves other payloads unchanged.
func appendToMessage(payload []byte, text string) []byte {
	var object map[string]json.RawMessage
	var message string
	if len(payload) > 64<<10 || json.Unmarshal(payload, &object) != nil || json.Unmarshal(object["errorMessage"], &message) != nil {
		return payload
	}
	object["errorMessage"], _ = json.Marshal(message + ". " + text) // strings and valid JSON always encode
	payload, _ = json.Marshal(object)
	return payload
}
