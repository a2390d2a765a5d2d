package main

import "github.com/grafana/grafana-foundation-sdk/go/units"

func byApplication(aggregate, expr string) []line {
	return []line{{aggregate + " by (application) (" + expr + ")", "{{application}}"}}
}

var applications = board{"runnel-sql", "Runnel: SQL applications", []row{
	{"Health", []graph{
		{
			"Lag", units.Seconds, "How far reading is behind the source. If it grows, look for a slow output or pre-processor with `runnel app describe`.",
			byApplication("max", `runnel_sql_lag_seconds`),
		},
		{
			"Problems", units.Short, "Above zero, a source, output, function or reference object is missing or failing. `runnel app describe` names it.",
			byApplication("max", `runnel_sql_problems`),
		},
		{
			"Stopped by itself", units.Short, "At 1, the application processes nothing until it is started again. `runnel app describe` gives the reason.",
			byApplication("max", `runnel_sql_failed`),
		},
	}},
	{"Rows", []graph{
		{
			"Input records", units.RecordsPerSecond, "If this stays below the rate at which the source is written, lag grows.",
			byApplication("sum", `rate(runnel_sql_input_records_total[1m])`),
		},
		{
			"Output rows", units.RecordsPerSecond, "Bursts are normal when windows close. If there are none, inspect each in-application stream with `runnel app tail`.",
			byApplication("sum", `rate(runnel_sql_output_rows_total[1m])`),
		},
		{
			"Rejected rows", units.RecordsPerSecond, "These rows are dropped unless error_stream has an output. See why with `runnel app tail NAME error_stream`.",
			byApplication("sum", `rate(runnel_sql_error_rows_total[1m])`),
		},
	}},
	{"State", []graph{
		{
			"Size", units.BytesIEC, "Memory of windows and the reference table. Steady growth usually means ever new keys in a window that has no time limit.",
			byApplication("max", `runnel_sql_state_bytes`),
		},
		{
			"Share of the limit", units.PercentUnit, "The application stops at 100%. Use shorter windows or fewer keys.",
			byApplication("max", `runnel_sql_state_bytes / runnel_sql_state_limit_bytes`),
		},
		{
			"Checkpoints", units.OpsPerSecond, "Each checkpoint releases output. If there are none while records arrive, an output is blocked or the cluster cannot write.",
			byApplication("sum", `rate(runnel_sql_checkpoints_total[1m])`),
		},
	}},
}}
