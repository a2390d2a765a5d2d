package app

import (
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/kv"
)

// restoreReason is stored as a StopReason and recognized by its text, so it must not change.
const restoreReason = "The cluster was recovered or restored from a backup, and the original may still call the same functions. " +
	"Start the application from LAST_STOPPED_POINT to resume."

// StoppedByRestore reports whether a runner has stopped the application because of RestoreReason.
func (s Summary) StoppedByRestore() bool { return s.Status == Ready && s.StopReason == restoreReason }

// PausedByRestore reports whether the application is stopped because of RestoreReason, or is about to be.
func (a *Application) PausedByRestore(cluster string) bool {
	return a.StoppedByRestore() || a.Status.Active() && a.RestoreReason(cluster) != ""
}

// AsPaused names the application in a list of paused resources.
func (k Key) AsPaused() health.Paused {
	return health.Paused{Type: "SQL application", Name: k.Realm.Account + "/" + k.Realm.Region + "/" + k.Name}
}

// PausedIn returns the applications among the items of Partition that a restore has paused.
func PausedIn(items []kv.Item, cluster string) (all []health.Paused, _ error) {
	apps, err := applications.Among(items)
	for _, a := range apps {
		if a.PausedByRestore(cluster) {
			all = append(all, a.AsPaused())
		}
	}
	return all, err
}
