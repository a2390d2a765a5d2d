package operator

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/cast"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/format"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/plan"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

const maxMessageLength, maxDataRowLength = 4096, 49152

// ErrorStream describes the stream of rejected rows.
var ErrorStream = plan.Stream{Name: plan.ErrorStream, Columns: []value.Column{
	{Name: "ERROR_TIME", Type: value.Type{Kind: value.Timestamp}},
	{Name: "ERROR_LEVEL", Type: varChar(10)},
	{Name: "ERROR_NAME", Type: varChar(32)},
	{Name: "MESSAGE", Type: varChar(maxMessageLength)},
	{Name: "DATA_ROWTIME", Type: value.Type{Kind: value.Timestamp}},
	{Name: "DATA_ROW", Type: varChar(maxDataRowLength)},
	{Name: "PUMP_NAME", Type: varChar(128)},
}}

func varChar(length int) value.Type { return value.Type{Kind: value.VarChar, Length: length} }

// Reject reports a source record that gave no row.
func (g *Graph) Reject(timeMs int64, failure *value.RowError, record []byte) {
	g.Advance(timeMs)
	g.report(failure, g.clock.now, record, "null") // AWS wrote this text, not NULL
}

// reject reports the row that the pump is processing. The result of a window has no such row, so it
// reports the row at hand, which has the given types.
func (p *pump) reject(row *value.Row, types []value.Type, err error) {
	failure, ok := errors.AsType[*value.RowError](err)
	if !ok {
		panic(err)
	}
	var columns []value.Column
	if p.cause.row != nil {
		row, columns = p.cause.row, p.cause.stream.Columns
	} else {
		for i, t := range types {
			columns = append(columns, value.Column{Name: "EXPR$" + strconv.Itoa(i), Type: t})
		}
	}
	data := format.NewEncoder(format.JSON, columns).Append(nil, row.Values[:len(columns)])
	p.produce(len(failure.Message) + min(2*len(data), maxDataRowLength))
	p.graph.report(failure, row.Time, data, p.name)
}

func (g *Graph) report(failure *value.RowError, rowTimeMs int64, data []byte, pumpName string) {
	now := g.clock.now
	if now == dawn { // a row of the reference table can fail before the first bound
		now, rowTimeMs = 0, 0
	}
	g.streams[len(g.streams)-1].push(&value.Row{Time: now, Values: []value.Value{
		value.OfInt(now),
		value.OfText("WARNING"),
		value.OfText(string(failure.Name)),
		value.OfText(cast.Fit(strings.ToValidUTF8(failure.Message, "\uFFFD"), varChar(maxMessageLength))),
		value.OfInt(rowTimeMs),
		value.OfText(fmt.Sprintf("%X", data[:min(len(data), maxDataRowLength/2)])),
		value.OfText(pumpName),
	}})
}
