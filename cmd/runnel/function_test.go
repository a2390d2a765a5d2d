//go:build integration

package main

import (
	"bufio"
	"context"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/functioncmd"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

const greetHandler = `import base64, os
def handler(event, context):
    for record in event.get("Records", []):
        print("record", base64.b64decode(record["kinesis"]["data"]).decode())
    if "fail" in event:
        raise ValueError("out of stock")
    print("greeting")
    return [os.environ.get("TOKEN"), os.path.getsize("data")]
`

// greetFolder returns a function whose upload takes several messages.
func greetFolder(t *testing.T) string {
	dir, data := t.TempDir(), make([]byte, functioncmd.UploadChunkBytes+1)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data)
	if err := os.CopyFS(dir, fstest.MapFS{"app.py": {Data: []byte(greetHandler)}, "data": {Data: data}}); err != nil {
		t.Fatal(err)
	}
	return dir
}

// followLogs follows a function's output. It calls act after the first line, and returns at the line with text.
func (u awsUser) followLogs(arguments string, act func(), text string) (printed string) {
	ctx, cancel := context.WithTimeout(u.t.Context(), 3*time.Minute)
	defer cancel()
	r, w := io.Pipe()
	defer r.Close()
	go func() {
		runIn(ctx, u.t, append(words("function logs --follow "+arguments), "--key", u.keyFile), cli.Stdio{In: strings.NewReader(""), Out: w, Err: w})
		w.Close()
	}()
	for lines := bufio.NewScanner(r); lines.Scan(); {
		if printed == "" {
			act()
		}
		if printed += lines.Text() + "\n"; strings.Contains(printed, text) {
			cancel()
		}
	}
	if !strings.Contains(printed, text) {
		u.t.Errorf("the output lacks %q:\n%s", text, printed)
	}
	return printed
}

func TestFunctionCommands(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("python3"); err != nil {
		testenv.Missing(t, "python3", "apt-get install python3")
	}
	n, dir := startDev(t, t.TempDir(), "--auth", "strict", "--function-uploads", "--function-accounts", "222222222222"), greetFolder(t)
	user := func(actions string) awsUser {
		return newAWSUser(t, n, `{"Effect":"Allow","Action":["`+strings.ReplaceAll(actions, " ", `","`)+`"],"Resource":"*",
			"Condition":{"StringEquals":{"aws:RequestedRegion":"eu-west-1"}}}`, "--for-account", "222222222222")
	}
	const greet = "greet --region eu-west-1 "
	owner := newAWSUser(t, n, "", "--for-account", "222222222222")
	owner.expect("stream create orders --shards 1 --region eu-west-1", cli.ExitOK)
	owner.putS3("/failed", "")
	u := user("lambda:* kinesis:* s3:* runnel:UploadFunctionCode runnel:GetFunctionLogs")
	u.expect("function deploy "+greet+"--memory 256", cli.ExitNotFound, "runnel function list")
	u.expect("function deploy "+greet+dir+` --timeout 2m --env TOKEN=hunter2 --stream orders --from horizon --filter {"partitionKey":["k"]}`,
		cli.ExitOK, "python3.13, handler app.handler", "trigger on orders created")
	u.expect("function list --region eu-west-1", cli.ExitOK, "greet python3.13 app.handler 1.0 MiB")
	u.expect("function invoke "+greet, cli.ExitOK, "hunter2", "1048577]", "greeting")
	u.expect("function invoke "+greet+`{"fail":1}`, cli.ExitFailed, "ValueError", "out of stock")
	put := func() {
		must(t, "first", "put", "orders", "--region", "eu-west-1", "--partition-key", "k", "--key", owner.keyFile)
	}
	if before, _, _ := strings.Cut(u.followLogs(greet, put, "record first"), "record first"); strings.Count(before, "Z greeting") != 1 {
		t.Errorf("following repeated or lost a line:\n%s", before)
	}
	u.expectLines("function logs "+greet+"-n 2 --since 1h --output json", 2, `"requestId":`)

	u.expect("function trigger set "+greet+"orders --enabled off --batch-size 7 --batch-window 2s --parallelization 3 --max-retries 4 "+
		"--max-record-age 1h --bisect --partial-failures --failure-bucket failed", cli.ExitOK, "updated: Disabled")
	u.expect("function trigger set "+greet+"222222222222/eu-west-1/orders --bisect=off", cli.ExitOK)
	u.expect("function trigger set "+greet+"orders --batch-size 0", cli.ExitUsage, "BatchSize")
	u.expect("function deploy "+greet+"--memory 1", cli.ExitUsage, "MemorySize")
	u.expect("function deploy "+greet+"--bisect", cli.ExitUsage, "need --stream")
	described := u.expect("function describe "+greet+"--output json", cli.ExitOK, `"variables": [ "TOKEN" ]`, `"memoryMiB": 128`, `"batchSize": 7`,
		`"batchWindowSeconds": 2`, `"parallelization": 3`, `"maxRetries": 4`, `"maxRecordAgeSeconds": 3600`, `"bisect": false`,
		`"partialFailures": true`, `"failureBucket": "failed"`, "partitionKey")
	if strings.Contains(described, "hunter2") {
		t.Errorf("describe shows the value of a variable: %s", described)
	}
	u.expect("function deploy "+greet+"--env=", cli.ExitOK, "greet updated")

	builder := user("lambda:GetFunctionConfiguration lambda:UpdateFunctionCode lambda:DeleteFunction runnel:UploadFunctionCode")
	builder.expect("function deploy "+greet+dir, cli.ExitOK, "greet updated")
	builder.expect("function deploy "+greet+dir+" --memory 256", cli.ExitFailed, "lambda:UpdateFunctionConfiguration")
	builder.expect("function deploy other --region eu-west-1 "+dir, cli.ExitFailed, "lambda:CreateFunction")
	builder.expect("function invoke "+greet, cli.ExitFailed, "lambda:InvokeFunction")
	builder.expect("function delete "+greet, cli.ExitFailed, "lambda:DeleteEventSourceMapping")
	narrow := user("lambda:*")
	narrow.expect("function deploy "+greet+dir, cli.ExitFailed, "runnel:UploadFunctionCode")
	narrow.expect("function logs "+greet, cli.ExitFailed, "runnel:GetFunctionLogs")
	narrow.expect("function trigger set "+greet+"orders --enabled on", cli.ExitFailed, "kinesis:GetRecords")
	stranger := newAWSUser(t, n, `{"Effect":"Allow","Action":"*","Resource":"*"}`)
	stranger.expect("function logs "+greet, cli.ExitNotFound)
	stranger.expect("function logs 222222222222:function:"+greet, cli.ExitUsage, "not in the account")
	stranger.expectLines("function trigger list --region eu-west-1", 1)

	u.expect("function describe "+greet, cli.ExitOK, "Timeout: 2m0s", "Variables: -", "greet orders Disabl")
	u.expect("function trigger delete "+greet+"orders", cli.ExitOK)
	u.expect("function trigger delete "+greet+"orders", cli.ExitNotFound, "no trigger")
	u.expect("function trigger set "+greet+"222222222222/eu-west-1/orders --from 1h", cli.ExitOK, "created")
	u.expect("function delete "+greet, cli.ExitOK)
	u.expectLines("function trigger list --region eu-west-1", 1)
	u.expect("function invoke "+greet, cli.ExitNotFound)
}

func TestFunctionDeployNeedsFlag(t *testing.T) {
	t.Parallel()
	newAWSUser(t, startDev(t, t.TempDir()), "").expect("function deploy greet "+greetFolder(t), cli.ExitUsage, "--function-uploads")
}
