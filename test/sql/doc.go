// Package sql kills and measures real nodes that run SQL applications. It needs the build tag faults.
package sql
