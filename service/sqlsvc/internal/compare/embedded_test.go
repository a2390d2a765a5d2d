//go:build real && linux

package compare

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"log"
	"os"
	"testing"
	"time"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/engine"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/format"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

const (
	// workloadVariable makes the test binary run the named workload instead of the tests.
	workloadVariable = "RUNNEL_SQL_WORKLOAD"
	bufferBytes      = 64 << 10 // as in PipeConnector.java
)

func TestMain(m *testing.M) {
	for _, w := range workloads {
		if w.name == os.Getenv(workloadVariable) {
			if err := runEmbedded(w); err != nil {
				log.Fatal(err)
			}
			return
		}
	}
	m.Run()
}

// runEmbedded does with Runnel's engine what the Flink job does: it reads JSON lines from standard
// input, writes JSON lines to standard output, and saves its state to a file every second.
func runEmbedded(w workload) error {
	columns, err := jsonSchema(w.input).Resolve()
	if err != nil {
		return err
	}
	program, err := engine.Compile(w.runnelScript(), engine.Catalog{Inputs: []string{"EVENTS_001"}, Columns: columns})
	if err != nil {
		return err
	}
	used := append([]bool{true}, program.UsedColumns()[1:]...) // TS becomes ROWTIME
	decoder, err := format.NewDecoder(jsonSchema(w.input), used)
	if err != nil {
		return err
	}
	instance, output := program.New(engine.Limits{}), bufio.NewWriterSize(os.Stdout, bufferBytes)
	for _, s := range program.Streams() {
		if s.Name == "RESULTS" {
			encoder := format.NewEncoder(format.JSON, s.Columns)
			instance.Subscribe(s.Name, func(row value.Row) {
				_, _ = output.Write(append(encoder.Append(output.AvailableBuffer(), row.Values), '\n')) // Flush reports errors
			})
		}
	}
	return errors.Join(pushAll(instance, decoder, os.Stdin), output.Flush())
}

// pushAll processes every line of input and then closes the open windows.
func pushAll(instance *engine.Instance, decoder *format.Decoder, input io.Reader) error {
	var (
		values   []value.Value
		rows     []value.Row
		rejected []*value.RowError
		state    []byte
		saved    = time.Now()
	)
	batches := bufio.NewScanner(input)
	batches.Buffer(make([]byte, bufferBytes), bufferBytes)
	batches.Split(wholeLines)
	for batches.Scan() {
		values, rows = values[:0], rows[:0]
		for line := range bytes.Lines(bytes.Clone(batches.Bytes())) { // values alias their record
			start := len(values)
			if values, rejected = decoder.Decode(values, line); len(rejected) > 0 {
				return rejected[0]
			}
			rows = append(rows, value.Row{Time: values[start].Int(), Values: values[start:]})
		}
		if err := instance.Push(0, rows); err != nil {
			return err
		}
		if time.Since(saved) >= time.Second {
			state, saved = instance.Snapshot(state[:0]), time.Now()
			if err := writeSynced("checkpoint", state); err != nil {
				return err
			}
		}
	}
	if len(rows) == 0 || batches.Err() != nil {
		return batches.Err()
	}
	return instance.Advance(rows[len(rows)-1].Time + time.Hour.Milliseconds())
}

// wholeLines is a bufio.SplitFunc that returns all complete lines at once.
func wholeLines(data []byte, _ bool) (int, []byte, error) {
	if n := bytes.LastIndexByte(data, '\n') + 1; n > 0 {
		return n, data[:n], nil
	}
	return 0, nil, nil
}

func writeSynced(name string, data []byte) error {
	f, err := os.Create(name)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	return errors.Join(err, f.Sync(), f.Close())
}
