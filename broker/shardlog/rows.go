package shardlog

import (
	"errors"

	"github.com/runnel-io/runnel/broker/internal/staterows"
)

type (
	overlay = staterows.Overlay
	row     = staterows.Row
)

var (
	get  = staterows.Get
	scan = staterows.Scan

	errEnough = errors.New("enough rows") // ends a scan early
)
