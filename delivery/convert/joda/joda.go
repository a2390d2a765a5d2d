// Package joda exports the parser for Joda-Time's patterns, which Firehose uses for TimestampFormats.
// It is defined in internal/lib/joda.
package joda

import "github.com/runnel-io/runnel/internal/lib/joda"

// Pattern is a compiled pattern.
type Pattern = joda.Pattern

// Compile compiles a pattern of Joda-Time's DateTimeFormat.
func Compile(pattern string) (*Pattern, error) { return joda.Compile(pattern) }
