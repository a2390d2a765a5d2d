package launch

import (
	"errors"
	"os"
)

// findShell prefers bash, which commands written for Amazon Linux expect.
func findShell() (string, error) {
	for _, shell := range []string{"/bin/bash", "/bin/sh"} {
		if _, err := os.Stat(shell); err == nil {
			return shell, nil
		}
	}
	return "", errors.New("cannot find /bin/bash or /bin/sh; install a shell")
}

// shellCommand puts a command into a file, because every user of the machine can read command lines.
func (j *job) shellCommand(dir *os.Root) ([]string, error) {
	script := scriptDir + "/command"
	if j.Script != "" {
		script = j.objects[0].file
	} else if err := dir.WriteFile(script, []byte(j.Command), 0o700); err != nil {
		return nil, err
	}
	args := append([]string{j.path(script)}, j.Args...)
	if start, err := readStart(dir.FS(), script, 2); err != nil || string(start) == "#!" {
		return args, err
	}
	shell, err := findShell()
	return append([]string{shell}, args...), err
}
