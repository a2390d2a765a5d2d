package sandbox

import (
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Go runs no code between fork and exec, and a process with several threads cannot enter a user
// namespace. A View is therefore built by a launcher: this program, started again in new namespaces.
// The launcher reads a plan from a socket, and then replaces itself with the command. That closes the
// socket; a failure is written to it instead.
const (
	launcherName   = "runnel-launcher"
	launcherSocket = 3
)

type plan struct {
	Policy    Policy
	Path, Dir string // Path is empty if the launcher only tries to build the view
	Args      []string
}

// launchError keeps the errno of a failed exec, which callers explain to the user.
type launchError struct {
	Text  string
	Errno syscall.Errno
}

func (e *launchError) Error() string        { return e.Text }
func (e *launchError) Is(target error) bool { return e.Errno != 0 && target == e.Errno }

// views is what this process knows about its ability to build a View.
var views struct {
	sync.Mutex
	enabled    bool
	namespaces uintptr // the flags that work, or 0
	err        error
	checked    time.Time
}

// EnableViews must be the first call of a program that uses a View. In a launcher it does not return.
func EnableViews() {
	if len(os.Args) == 1 && os.Args[0] == launcherName {
		runLauncher()
	}
	views.Lock()
	defer views.Unlock()
	views.enabled = true
}

// CheckViews returns the reason why this process cannot give its children a View, or nil.
func CheckViews() error {
	_, err := viewNamespaces()
	return err
}

// ViewProblem returns the failure of the last CheckViews, without trying again.
func ViewProblem() error {
	views.Lock()
	defer views.Unlock()
	return views.err
}

func viewNamespaces() (uintptr, error) {
	views.Lock()
	defer views.Unlock()
	if !views.enabled {
		return 0, errors.New("the node is embedded in another program")
	}
	// A failure may be temporary, such as a lack of memory.
	if views.namespaces != 0 || time.Since(views.checked) < time.Minute {
		return views.namespaces, views.err
	}
	choices := []uintptr{unix.CLONE_NEWNS, unix.CLONE_NEWNS | unix.CLONE_NEWUSER}
	if os.Geteuid() != 0 { // root avoids a user namespace, in which it could not read the files of other users
		choices = choices[1:]
	}
	views.checked = time.Now()
	for _, namespaces := range choices {
		if views.err = tryView(namespaces); views.err == nil {
			views.namespaces = namespaces
			break
		}
	}
	return views.namespaces, views.err
}

func tryView(namespaces uintptr) error {
	cmd := &exec.Cmd{}
	launch, err := startLauncher(cmd, Policy{View: &View{}}, namespaces)
	if err != nil {
		return err
	}
	return errors.Join(launch(), cmd.Wait())
}

// startLauncher changes cmd to run a launcher, and starts it. The caller must call launch, which
// returns when the original command runs.
func startLauncher(cmd *exec.Cmd, policy Policy, namespaces uintptr) (launch func() error, err error) {
	ends, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	ours, theirs := os.NewFile(uintptr(ends[0]), "launcher"), os.NewFile(uintptr(ends[1]), "launcher")
	defer theirs.Close()
	p := plan{policy, cmd.Path, cmd.Dir, cmd.Args}
	// The launcher is not confined yet, so it must not get the command's environment.
	cmd.Path, cmd.Args, cmd.Dir, cmd.Env = "/proc/self/exe", []string{launcherName}, "/", []string{"GOGC=off"}
	cmd.ExtraFiles = []*os.File{theirs}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Cloneflags: namespaces}
	if namespaces&unix.CLONE_NEWUSER != 0 {
		same := func(id int) []syscall.SysProcIDMap {
			return []syscall.SysProcIDMap{{ContainerID: id, HostID: id, Size: 1}}
		}
		cmd.SysProcAttr.UidMappings, cmd.SysProcAttr.GidMappings = same(os.Geteuid()), same(os.Getegid())
		cmd.SysProcAttr.AmbientCaps = []uintptr{unix.CAP_SYS_ADMIN}
	}
	if err := cmd.Start(); err != nil {
		_ = ours.Close()
		if errno, ok := errors.AsType[syscall.Errno](err); ok {
			return nil, fmt.Errorf("cannot create a mount namespace: %s", errno.Error()) // not wrapped: it is not the command's error
		}
		return nil, err
	}
	return func() error {
		defer ours.Close()
		if err := gob.NewEncoder(ours).Encode(p); err != nil {
			return fmt.Errorf("the launcher has ended early: %w", err)
		}
		var failure launchError
		switch err := gob.NewDecoder(ours).Decode(&failure); err {
		case nil:
			return &failure
		case io.EOF:
			return nil
		default:
			return fmt.Errorf("the launcher has ended early: %w", err)
		}
	}, nil
}

func runLauncher() {
	runtime.LockOSThread() // the restrictions apply to one thread, which must be the one that calls exec
	syscall.CloseOnExec(launcherSocket)
	socket := os.NewFile(launcherSocket, "launcher")
	var p plan
	err := gob.NewDecoder(socket).Decode(&p)
	if err == nil {
		err = p.enter()
	}
	var errno syscall.Errno
	if err == nil && p.Path != "" {
		err = syscall.Exec(p.Path, p.Args, p.Policy.Env)
		errno, _ = errors.AsType[syscall.Errno](err)
		err = fmt.Errorf("exec %s: %w", p.Path, err)
	}
	if err != nil {
		_ = gob.NewEncoder(socket).Encode(launchError{err.Error(), errno}) // this fails only if the parent is gone
	}
	syscall.Exit(0)
}

// enter builds the view and confines the calling thread.
func (p plan) enter() error {
	policy, err := buildView(p.Policy)
	if err != nil {
		return fmt.Errorf("cannot set up the mount namespace: %w", err)
	}
	if p.Path == "" {
		return nil
	}
	// The inherited /dev/null belongs to a writable mount, through which its mode could be changed.
	null, err := unix.Open("/dev/null", unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return err
	}
	if err := errors.Join(unix.Dup3(null, 0, 0), os.Chdir(p.Dir)); err != nil {
		return err
	}
	if policy.Batch { // Start does it too, but only once the command runs
		lowerPriority(os.Getpid(), batchNiceness)
	}
	return restrictThread(policy, applicationRules(&syscall.SysProcAttr{}, landlockVersion(), os.Getppid(), true))
}
