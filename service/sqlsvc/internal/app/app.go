// Package app defines SQL applications and stores them in the key-value store.
//
// Users request a transition through package control, and the node that runs the application
// completes it:
//
//	READY   -> STARTING -> RUNNING   Store.Started
//	RUNNING -> UPDATING -> RUNNING   Store.Started
//	RUNNING -> STOPPING -> READY     Store.Stopped
//	any     -> DELETING -> gone      Store.Remove
//
// An application that fails goes straight to READY, with a StopReason. docs/internals/formats/sql.md describes
// the rows.
package app

import (
	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/service/internal/rolebind"
	"github.com/runnel-io/runnel/stream"
)

// Status is the state of an application, named as in the AWS API.
type Status string

// The states of an application.
const (
	Ready    Status = "READY"
	Starting Status = "STARTING"
	Running  Status = "RUNNING"
	Updating Status = "UPDATING"
	Stopping Status = "STOPPING"
	Deleting Status = "DELETING"
)

// Active reports whether a node should be running the application.
func (s Status) Active() bool { return s == Starting || s == Running || s == Updating }

// Key names an application.
type Key struct {
	Realm stream.Realm `json:"realm"`
	Name  string       `json:"name"`
}

// ARN returns the application's ARN.
func (k Key) ARN() string {
	return awsarn.New("kinesisanalytics", k.Realm, "application/"+k.Name)
}

// Summary is the small part of an application, which is enough to list and schedule it.
type Summary struct {
	Key
	// ID is random, so an application that is deleted and created again has another.
	ID     string `json:"id"`
	Status Status `json:"status"`
	// StopReason says why a READY application stopped by itself. The next start clears it.
	StopReason string `json:"stopReason,omitempty"`
	// Version counts the changes of the Definition, from 1.
	Version int64 `json:"version"`
	// Generation rises with each start, update, stop and deletion that a user requests.
	Generation int64 `json:"generation"`
	CreatedMs  int64 `json:"createdMs"`
	UpdatedMs  int64 `json:"updatedMs"`

	Mirror Mirror `json:"mirror,omitzero"`
}

// Application is everything that is stored about an application, except for its checkpoints.
type Application struct {
	Summary    `json:"-"` // a row of its own
	Definition `json:"definition"`
	Run        Run               `json:"run,omitzero"`
	Tags       map[string]string `json:"tags,omitempty"`
	Roles      rolebind.Bound    `json:"roles,omitempty"`
}

// Position says where in its source an application starts.
type Position string

// The starting positions. AWS has no AtTimestamp.
const (
	Now              Position = "NOW"
	TrimHorizon      Position = "TRIM_HORIZON"
	LastStoppedPoint Position = "LAST_STOPPED_POINT" // means Now if there is no checkpoint
	AtTimestamp      Position = "AT_TIMESTAMP"
)

// Run describes the latest start. It is zero before the first, and updates leave it unchanged.
type Run struct {
	// Number counts the starts. A checkpoint of an earlier run is used only for LastStoppedPoint.
	Number   int64    `json:"number"`
	Position Position `json:"position"`
	// FromMs is the timestamp of AtTimestamp, and otherwise the time of the request.
	FromMs int64 `json:"fromMs"`
	// ArrivalTime makes ROWTIME the arrival time of a record instead of its processing time.
	ArrivalTime bool `json:"arrivalTime,omitempty"`
	// Cluster is the ID of the cluster that received the request. A restored cluster has another.
	Cluster string `json:"cluster"`
}

// The tag that selects the meaning of ROWTIME from the next start on, and its values.
const (
	RowtimeTag        = "runnel:rowtime"
	RowtimeArrival    = "arrival"
	RowtimeProcessing = "processing"
)

// RestoreReason returns why the application must stop instead of running in the cluster with that
// ID, or "" if it may run. Functions have effects outside the cluster, so a restored copy must not
// call them until a user starts it.
func (a *Application) RestoreReason(cluster string) string {
	if a.Run.Cluster == cluster || len(a.Functions()) == 0 {
		return ""
	}
	return restoreReason
}
