package sandbox

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// A mountPlan lists what must appear in directories that are about to be covered. It holds the sources
// open, because their paths may then lead elsewhere.
type mountPlan struct {
	links   map[string]string // path -> target
	sources map[string]*os.File
}

func newMountPlan() mountPlan { return mountPlan{map[string]string{}, map[string]*os.File{}} }

// buildView changes the mounts of this process, which must have a mount namespace of its own. It returns
// the policy with the paths of the view.
func buildView(policy Policy) (Policy, error) {
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		return policy, fmt.Errorf("make mounts private: %w", err)
	}
	tmp := followLinks("/tmp")
	inVar, err := planVar(policy.View)
	if err != nil {
		return policy, err
	}
	inTmp := planGranted(policy, tmp)
	if err := inTmp.add(tmp, cmp.Or(policy.Write, tmp)); err != nil {
		return policy, err
	}
	if policy.View.Opt != "" {
		if err := coverOpt(policy); err != nil {
			return policy, fmt.Errorf("mount /opt: %w", err)
		}
		policy.Execute = append(policy.Execute, "/opt")
	}
	if err := unix.Mount("tmpfs", "/var", "tmpfs", unix.MS_NOSUID|unix.MS_NODEV, "size=1m,mode=755"); err != nil {
		return policy, fmt.Errorf("mount /var: %w", err)
	}
	if err := inVar.apply(); err != nil {
		return policy, err
	}
	if err := bind(inTmp.sources[tmp], tmp); err != nil {
		return policy, err
	}
	delete(inTmp.sources, tmp)
	if err := inTmp.apply(); err != nil {
		return policy, err
	}
	// Landlock lets the process write to everything below /tmp, and change the mode of any file that it owns.
	if err := unix.MountSetattr(unix.AT_FDCWD, "/", unix.AT_RECURSIVE, &unix.MountAttr{Attr_set: unix.MOUNT_ATTR_RDONLY}); err != nil {
		return policy, fmt.Errorf("make mounts read-only, which needs Linux 5.12: %w", err)
	}
	if policy.Write != "" {
		if err := unix.MountSetattr(unix.AT_FDCWD, tmp, 0, &unix.MountAttr{Attr_clr: unix.MOUNT_ATTR_RDONLY}); err != nil {
			return policy, fmt.Errorf("make /tmp writable: %w", err)
		}
		policy.Write = tmp
	}
	for name := range policy.View.Var {
		policy.Execute = append(policy.Execute, "/var/"+name)
	}
	return policy, nil
}

// coverOpt leaves in /opt only View.Opt and what the policy grants, such as an interpreter.
func coverOpt(policy Policy) error {
	m := planGranted(policy, "/opt")
	granted := slices.AppendSeq(slices.Collect(maps.Keys(m.sources)), maps.Keys(m.links))
	if len(granted) == 0 {
		return unix.Mount(policy.View.Opt, "/opt", "", unix.MS_BIND, "")
	}
	if err := m.addBeside(granted, "/opt", policy.View.Opt); err != nil {
		return err
	}
	if err := unix.Mount("tmpfs", "/opt", "tmpfs", unix.MS_NOSUID|unix.MS_NODEV, "size=1m,mode=755"); err != nil {
		return err
	}
	return m.apply()
}

// addBeside makes the entries of source appear in dir without covering a granted path. No link of source
// lies on the way to a mount point, so the launcher never follows one.
func (m mountPlan) addBeside(granted []string, dir, source string) error {
	entries, err := os.ReadDir(source)
	for i := 0; i < len(entries) && err == nil; i++ {
		entry := entries[i]
		path, from := filepath.Join(dir, entry.Name()), filepath.Join(source, entry.Name())
		shared := slices.ContainsFunc(granted, func(g string) bool { return strings.HasPrefix(g, path+"/") })
		switch {
		case slices.Contains(granted, path) || shared && !entry.IsDir():
			err = fmt.Errorf("a layer has %s, which the node's runtime or --function-read-path also uses", path)
		case shared:
			err = m.addBeside(granted, path, from)
		case entry.Type()&fs.ModeSymlink != 0:
			m.links[path], err = os.Readlink(from)
		default:
			err = m.add(path, from)
		}
	}
	return err
}

// planVar lists the machine's entries of /var and the view's. The process cannot add any to the real /var.
func planVar(view *View) (mountPlan, error) {
	m := newMountPlan()
	entries, err := os.ReadDir("/var")
	for _, entry := range entries {
		path := "/var/" + entry.Name()
		if _, replaced := view.Var[entry.Name()]; replaced {
			continue
		}
		if target, err := os.Readlink(path); err == nil {
			m.links[path] = target
		} else {
			_ = m.add(path, path) // the process could not have used it either
		}
	}
	for name, dir := range view.Var {
		err = errors.Join(err, m.add("/var/"+name, dir))
	}
	return m, err
}

// planGranted lists what the policy grants below one of the machine's directories.
func planGranted(policy Policy, dir string) mountPlan {
	m := newMountPlan()
	for _, path := range resolve(slices.Concat(policy.Execute, policy.Read)) {
		if strings.HasPrefix(path, dir+"/") {
			_ = m.add(path, path) // missing paths are skipped
		}
	}
	for _, path := range policy.View.Links {
		if path, err := filepath.Abs(path); err == nil {
			addLinks(m.links, path)
		}
	}
	maps.DeleteFunc(m.links, func(path, _ string) bool { return !strings.HasPrefix(path, dir+"/") })
	return m
}

// addLinks records the symbolic links that are followed on the way to an absolute path.
func addLinks(links map[string]string, path string) {
	for ; path != "/"; path = filepath.Dir(path) {
		target, err := os.Readlink(path)
		if err != nil {
			continue
		}
		dir := followLinks(filepath.Dir(path))
		if link := filepath.Join(dir, filepath.Base(path)); links[link] == "" {
			links[link] = target
			if !filepath.IsAbs(target) {
				target = filepath.Join(dir, target)
			}
			addLinks(links, filepath.Clean(target))
		}
	}
}

func (m mountPlan) add(path, source string) error {
	file, err := os.OpenFile(source, unix.O_PATH, 0)
	if err == nil {
		m.sources[path] = file
	}
	return err
}

// apply creates the links first, so that a mount covers those that it already has.
func (m mountPlan) apply() error {
	for path, target := range m.links {
		// A link exists already if an earlier attempt to start the process has used the same directory.
		if err := cmp.Or(os.MkdirAll(filepath.Dir(path), 0o755), os.Symlink(target, path)); err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
	}
	for _, path := range slices.Sorted(maps.Keys(m.sources)) { // parents first
		if err := bind(m.sources[path], path); err != nil {
			return err
		}
	}
	return nil
}

// bind mounts a file or directory at a path, which it creates if necessary.
func bind(source *os.File, path string) error {
	info, err := source.Stat()
	if err != nil {
		return err
	}
	switch existing, missing := os.Stat(path); {
	case missing == nil && os.SameFile(info, existing):
		return nil
	case missing == nil:
	case info.IsDir():
		err = os.MkdirAll(path, 0o755)
	default:
		err = cmp.Or(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, nil, 0o600))
	}
	if err == nil {
		err = unix.Mount(fmt.Sprint("/proc/self/fd/", source.Fd()), path, "", unix.MS_BIND|unix.MS_REC, "")
	}
	runtime.KeepAlive(source)
	if err != nil {
		return fmt.Errorf("mount %s: %w", path, err)
	}
	return nil
}
