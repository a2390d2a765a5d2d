package delay

import (
	"os/exec"
	"sync"
	"time"
)

// Disk delays the calls of fsync and fdatasync of the programs that it starts. Concurrent calls wait at the
// same time. Writes with O_SYNC or O_DSYNC are not delayed.
type Disk struct {
	Delay time.Duration // before the call reaches the real disk
	meter

	running sync.WaitGroup
}

// Start is like cmd.Start. The command must not have a parent-death signal.
func (d *Disk) Start(cmd *exec.Cmd) error { return d.start(cmd) }

// Wait returns when all programs have exited and their commands were waited for.
func (d *Disk) Wait() { d.running.Wait() }
