//go:build release

package release

import (
	"archive/zip"
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

// The nodes run the functions of functionRuntime by starting the test binary with runtimeArgument, so
// the tests need no interpreter.
const (
	functionRuntime = "python3.12"
	runtimeArgument = "serve-function"
)

// serveFunction speaks the Lambda Runtime API until a call fails. It prints each record of an event
// after the word in the function's code.
func serveFunction() error {
	word, err := os.ReadFile(filepath.Join(os.Getenv("LAMBDA_TASK_ROOT"), "word"))
	if err != nil {
		return err
	}
	api := "http://" + os.Getenv("AWS_LAMBDA_RUNTIME_API") + "/2018-06-01/runtime/invocation/"
	for {
		next, err := http.Get(api + "next")
		_, body, err := readResponse(next, err)
		if err != nil {
			return err
		}
		var event struct {
			Records []struct{ Kinesis struct{ Data []byte } }
		}
		if err := json.Unmarshal([]byte(body), &event); err != nil {
			return err
		}
		for _, r := range event.Records {
			fmt.Printf("%s: %s\n", word, r.Kinesis.Data)
		}
		response := api + next.Header.Get("Lambda-Runtime-Aws-Request-Id") + "/response"
		if _, _, err := readResponse(http.Post(response, "application/json", strings.NewReader("{}"))); err != nil {
			return err
		}
	}
}

// function names a function and the stream that triggers it. The configured function has variables,
// which backups omit.
func (d *dataset) function() string   { return d.Name + "-function" }
func (d *dataset) configured() string { return d.Name + "-configured" }

const (
	functionsPath = "/2015-03-31/functions/"
	mappingsPath  = "/2015-03-31/event-source-mappings/"
)

// functionCode returns a zip file with the dataset's name as its word, and uncompressed padding. The padding
// repeats, which keeps the fixtures small, but with a prime period, so no two chunks are equal.
func (d *dataset) functionCode(s *session, padding int) []byte {
	noise := make([]byte, 251)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise) // It never fails.
	noise = bytes.Repeat(noise, padding/len(noise))
	var code bytes.Buffer
	archive := zip.NewWriter(&code)
	for i, content := range [][]byte{[]byte(d.Name), noise} {
		file, err := archive.CreateHeader(&zip.FileHeader{Name: []string{"word", "padding"}[i]})
		check(s.t, err)
		_, err = file.Write(content)
		check(s.t, err)
	}
	check(s.t, archive.Close())
	return code.Bytes()
}

// codePadding makes the code larger than one of the chunks in which it is stored.
const codePadding = 1_100_000

func (d *dataset) createFunctions(s *session) {
	create := func(name string, padding int, settings string) {
		s.rest("lambda", "POST "+functionsPath, `{"FunctionName": %q, "Runtime": %q, "Handler": "app.handler", "Role": "arn:aws:iam::000000000000:role/any",
			"Timeout": 60, "MemorySize": 256, "Code": {"ZipFile": %q}, %s}`,
			name, functionRuntime, base64.StdEncoding.EncodeToString(d.functionCode(s, padding)), settings)
	}
	create(d.function(), codePadding, `"Description": "prints records", "Tags": {"team": "audit"}`)
	create(d.configured(), 0, `"Environment": {"Variables": {"TOKEN": "größe"}}`)
	s.rest("lambda", "PUT /2017-10-31/functions/"+d.function()+"/concurrency", `{"ReservedConcurrentExecutions": 5}`)

	s.settled(d.function(), s.CreateStream(s.ctx, d.function(), client.StreamSpec{Shards: 2}))
	created := s.rest("lambda", "POST "+mappingsPath, `{"FunctionName": %q, "EventSourceArn": %q, "StartingPosition": "TRIM_HORIZON",
		"Enabled": false, "BatchSize": 7, "FilterCriteria": {"Filters": [{"Pattern": %q}]}}`,
		d.function(), streamARN(d.function()), `{"partitionKey": [{"anything-but": {"prefix": "filtered"}}]}`)
	d.Mapping = decode[struct{ UUID string }](s.t, created).UUID
}

// writeFunctions enables the mapping until it has caught up, and then leaves records behind its
// checkpoints. The function must get exactly the records that it has not had.
func (d *dataset) writeFunctions(s *session) {
	pending := roundLines("handled at once", d.Round)
	s.putLines(d.function(), slices.Concat(pending, roundLines("filtered", d.Round)))
	if d.Round > 1 {
		pending = append(pending, roundLines("waiting", d.Round-1)...)
	}
	var want []string
	for _, line := range pending {
		want = append(want, d.Name+": "+line)
	}

	_, cursor := d.functionOutput(s, nil)
	d.setMapping(s, true, "Enabled")
	d.waitForMappingCheckpoints(s)
	d.setMapping(s, false, "Disabled")
	testenv.EventuallyNoError(s.t, "the function has printed the records", func() error {
		got, _ := d.functionOutput(s, cursor)
		slices.Sort(got)
		return sameLines("output", slices.Compact(got), want) // A mapping delivers at least once.
	})
	s.putLines(d.function(), roundLines("waiting", d.Round))
}

// waitForMappingCheckpoints waits until the mapping's checkpoints are past every record.
func (d *dataset) waitForMappingCheckpoints(s *session) {
	s.t.Helper()
	for index := range uint32(2) {
		name := stream.ShardName(index)
		var end stream.Position
		for r, err := range s.ReadShard(s.ctx, d.function(), name, client.Horizon()) {
			check(s.t, err)
			end = r.Sequence.Position + 1
		}
		testenv.EventuallyNoError(s.t, "the mapping has checkpointed "+name, func() error {
			group, err := s.DescribeGroup(s.ctx, d.function(), "lambda."+d.Mapping)
			check(s.t, err)
			for _, shard := range group.Shards {
				if shard.ID == name && shard.Next >= end {
					return nil
				}
			}
			return fmt.Errorf("the shard ends at %d, and the group has %+v", end, group.Shards)
		})
	}
}

func (d *dataset) setMapping(s *session, enabled bool, state string) {
	s.t.Helper()
	s.rest("lambda", "PUT "+mappingsPath+d.Mapping, `{"Enabled": %t}`, enabled)
	d.waitForMapping(s, state)
}

// waitForMapping returns the mapping's description once it has the given state.
func (d *dataset) waitForMapping(s *session, state string) (mapping map[string]any) {
	s.t.Helper()
	testenv.Eventually(s.t, "the mapping is "+state, func() bool {
		mapping = decode[map[string]any](s.t, s.rest("lambda", "GET "+mappingsPath+d.Mapping, ""))
		return mapping["State"] == state
	})
	return mapping
}

// functionOutput returns the records that the function has printed on any node since cursor.
func (d *dataset) functionOutput(s *session, cursor []byte) (lines []string, next []byte) {
	s.t.Helper()
	resp, err := s.Functions().GetFunctionLogs(s.ctx, &runnelv1.GetFunctionLogsRequest{Function: d.function(), Cursor: cursor})
	check(s.t, err)
	for _, line := range resp.GetLines() {
		if strings.HasPrefix(line.GetText(), d.Name+": ") {
			lines = append(lines, line.GetText())
		}
	}
	return lines, resp.GetCursor()
}

func (d *dataset) observeFunctions(s *session, seen document) {
	function := decode[struct {
		Configuration, Tags, Concurrency any
		Code                             struct{ Location string }
	}](s.t, s.rest("lambda", "GET "+functionsPath+d.function(), ""))
	seen.add(s.t, d.function(), []any{function.Configuration, function.Tags, function.Concurrency})
	location, err := url.Parse(function.Code.Location)
	check(s.t, err)
	status, code, err := get(s.node.URL() + location.RequestURI())
	check(s.t, err)
	if code != string(d.functionCode(s, codePadding)) {
		s.t.Fatalf("the code of %s is not what was uploaded: status %d, %d bytes", d.function(), status, len(code))
	}
	seen.add(s.t, notInBackups+d.configured(), s.rest("lambda", "GET "+functionsPath+d.configured()+"/configuration", ""))

	// The release can leave a stored lease in the name of a member that has left. After a restore or a
	// change of leader, that member counts for one session, and the mapping is Disabling meanwhile.
	mapping := d.waitForMapping(s, "Disabled")
	seen.add(s.t, notInBackups+"result of "+d.function(), mapping["LastProcessingResult"])
	delete(mapping, "LastProcessingResult")
	seen.add(s.t, "mapping of "+d.function(), mapping)
	seen.addCheckpoints(s, d.function(), "lambda."+d.Mapping)
}

// versioned names a function that has a role, a version and an alias, and its layer.
func (d *dataset) versioned() string { return d.Name + "-versioned" }

func (d *dataset) layerPath() string { return "/2018-10-31/layers/" + d.versioned() + "/versions" }

func (d *dataset) eventConfigPath() string {
	return "/2019-09-25/functions/" + d.versioned() + "/event-invoke-config?Qualifier=live"
}

func (d *dataset) createVersions(s *session) {
	code, path := base64.StdEncoding.EncodeToString(d.functionCode(s, 0)), functionsPath+d.versioned()
	s.rest("lambda", "POST "+d.layerPath(), `{"Description": "shared", "Content": {"ZipFile": %q}}`, code)
	s.rest("lambda", "POST "+functionsPath, `{"FunctionName": %q, "Runtime": %q, "Handler": "app.handler", "Role": %q, "Timeout": 60,
		"MemorySize": 256, "Code": {"ZipFile": %q}, "Layers": [%q], "Publish": true}`,
		d.versioned(), functionRuntime, d.roleARN(), code, arn("lambda", "layer:"+d.versioned()+":1"))
	s.rest("lambda", "POST "+path+"/aliases", `{"Name": "live", "FunctionVersion": "1"}`)
	s.rest("lambda", "POST "+path+"/policy", `{"StatementId": "logs", "Action": "lambda:InvokeFunction", "Principal": "logs.amazonaws.com"}`)
	s.rest("lambda", "PUT "+d.eventConfigPath(), `{"MaximumRetryAttempts": 1}`)
	s.rest("lambda", "PUT "+d.concurrencyPath(), `{"ReservedConcurrentExecutions": 0}`)
}

func (d *dataset) concurrencyPath() string {
	return "/2017-10-31/functions/" + d.versioned() + "/concurrency"
}

func eventLine(round int) string { return fmt.Sprintf("event %d.", round) }

// writeVersions adds an asynchronous event, which waits for concurrency until finishEvents.
func (d *dataset) writeVersions(s *session) {
	body := fmt.Sprintf(`{"Records": [{"Kinesis": {"Data": %q}}]}`, base64.StdEncoding.EncodeToString([]byte(eventLine(d.Round))))
	r := s.send("lambda", "POST "+functionsPath+d.versioned()+"/invocations?Qualifier=live", http.Header{"X-Amz-Invocation-Type": {"Event"}}, body)
	if r.status != http.StatusAccepted {
		s.t.Fatalf("an asynchronous invocation got status %d: %s", r.status, r.body)
	}
}

// longestEventBackoff is how long an event that waits for concurrency can pause between attempts.
const longestEventBackoff = 5 * time.Minute

// finishEvents lets the events of all rounds run. It advances the clock past their backoff, so the node must run in
// process.
func (d *dataset) finishEvents(s *session) {
	s.t.Helper()
	d.allowEvents(s)
	testenv.EventuallyNoError(s.t, "the function has printed its events", func() error {
		err := d.checkEventsRan(s)
		if err != nil {
			s.node.clockOffset.Add(int64(longestEventBackoff))
			time.Sleep(2 * time.Second) // Faster steps could pass the events' maximum age of six hours.
		}
		return err
	})
}

// finishEvents lets the events of all rounds run, and waits out their backoff in real time.
func (u *upgrade) finishEvents(node int) {
	u.step("run the waiting events")
	data, s := u.datasets[0], u.connect(node) // only the first dataset has services
	data.allowEvents(s)
	testenv.Within(u.t, longestEventBackoff+testenv.WaitTimeout, "the function has printed its events", func() error {
		time.Sleep(time.Second)
		return data.checkEventsRan(s)
	})
}

func (d *dataset) hasEvents() bool { return d.Format >= thirdRelease.format }

func (d *dataset) allowEvents(s *session) {
	if d.hasEvents() {
		s.rest("lambda", "DELETE "+d.concurrencyPath(), "")
	}
}

func (d *dataset) checkEventsRan(s *session) error {
	if !d.hasEvents() {
		return nil
	}
	// The call fails until the function's first output has created the log group.
	_, log := s.tryAWS("logs:FilterLogEvents", `{"logGroupName": "/aws/lambda/%s"}`, d.versioned())
	for round := 1; round <= d.Round; round++ {
		if !strings.Contains(log, eventLine(round)) {
			return fmt.Errorf("the event of round %d is not in %s", round, log)
		}
	}
	return nil
}

func (d *dataset) observeVersions(s *session, seen document) {
	function := functionsPath + d.versioned()
	for _, path := range []string{function + "/versions", function + "/aliases", function + "/policy", d.layerPath(), d.eventConfigPath()} {
		seen.add(s.t, path, s.rest("lambda", "GET "+path, ""))
	}
}
