package delay

import (
	"os/exec"
	"time"
)

// Disk delays the calls of fsync and fdatasync of the programs that it starts. Concurrent calls wait at the
// same time. Writes with O_SYNC or O_DSYNC are not delayed.
type Disk struct {
	Delay time.Duration // before the call reaches the real disk
	helpers
}

// Start is like cmd.Start. The command must not have a parent-death signal.
func (d *Disk) Start(cmd *exec.Cmd) error {
	listener, err := startFiltered(cmd)
	if err != nil {
		return err
	}
	if err = d.start(listener, d.Delay, ""); err != nil {
		_, _ = cmd.Process.Kill(), cmd.Wait()
	}
	return err
}
