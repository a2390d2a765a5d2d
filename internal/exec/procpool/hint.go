package procpool

import (
	"cmp"
	"encoding/json"
	"regexp"
	"strings"
)

const (
	tmpHint  = "This node cannot give functions a private /tmp; runnel doctor says why. Use the directory in $TMPDIR: tempfile.gettempdir(), os.tmpdir() or os.TempDir()."
	taskHint = "This node cannot put a function's code at /var/task; runnel doctor says why. Use the directory in $LAMBDA_TASK_ROOT."
	goHint   = "A go1.x function must be built with aws-lambda-go 1.18 or later."
	javaHint = "Install a newer JVM on every node and restart it, or name one with --function-runtime."
	sdkHint  = "Add the package to the zip file, or run runnel function install-sdk on every node. As on Lambda, runtimes after nodejs16.x do not get aws-sdk."
)

// These match the error messages of Python, Node.js, Go and common tools.
var (
	namesTmp   = regexp.MustCompile(`(^|[\s'"=])/tmp([/\s'":]|$)`)
	namesTask  = regexp.MustCompile(`(^|[\s'"=]|file://)/var/task\b`)
	fileError  = regexp.MustCompile(`(?i)permission denied|operation not permitted|read-only file|no such file|EACCES`)
	missingSDK = regexp.MustCompile(`No module named '(boto3|botocore)'|Cannot find (module|package) '(@aws-sdk/|aws-sdk['/])`)
)

// hint returns advice for a failure that Lambda would not have had, or "".
func (p *process) hint(message string) string {
	switch {
	case missingSDK.MatchString(message):
		return sdkHint
	case p.function.Runtime == "go1.x" && strings.Contains(message, "did not ask for an event"):
		return goHint
	case strings.Contains(message, "compiled by a more recent version of the Java Runtime"):
		return javaHint
	case p.paths.private:
		return ""
	case namesTask.MatchString(message):
		return taskHint
	// The process's own directories may lie in /tmp.
	case fileError.MatchString(message) && namesTmp.MatchString(strings.NewReplacer(p.scratch, "", p.code.dir, "").Replace(message)):
		return tmpHint
	}
	return ""
}

// addHint adds the hint to the errorMessage of an error object and to the output. It leaves other payloads unchanged.
func (p *process) addHint(payload []byte) []byte {
	var object map[string]json.RawMessage
	var message string
	if len(payload) > 64<<10 || json.Unmarshal(payload, &object) != nil || json.Unmarshal(object["errorMessage"], &message) != nil {
		return payload
	}
	// A shell or a child process names the path only in its output.
	hint := cmp.Or(p.hint(message), p.hint(p.output.lastLine()))
	if hint == "" {
		return payload
	}
	p.output.report(hint)
	object["errorMessage"], _ = json.Marshal(message + ". " + hint) // strings and valid JSON always encode
	payload, _ = json.Marshal(object)
	return payload
}
