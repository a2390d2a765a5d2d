"""Runs the code blocks of a page in order, as a new user would, in an empty home directory.

The blocks become one bash script, with these changes:
- Ports are replaced by free ones.
- `go run` and `go build` of Runnel use the binary under test, and `go test` does nothing: other steps compile and test.
- A Go block is saved as main.go. A Python block is saved if its first line is a comment with a file name, and otherwise run.
- `runnel dev` runs in the background, in place of a second terminal.
- A command that ends in `# prints TEXT` must print that text. `find` and `aws s3 sync` are retried,
  because delivery is asynchronous. That replaces a `sleep` on a line of its own.
"""

import contextlib
import os
import pathlib
import random
import re
import shlex
import signal
import socket
import subprocess
import sys

ROOT = pathlib.Path(__file__).parents[2]
PRELUDE = r"""
set -eu -o pipefail
trap 'echo "failed: $BASH_COMMAND"' ERR
go() {
  case "$*" in
    "run ./cmd/runnel dev") "$BINARY" dev ;;
    "build -o bin/runnel ./cmd/runnel") mkdir -p bin && ln -sf "$BINARY" bin/runnel ;;
    "test ./...") ;;
    "mod "* | "run .") command go "$@" ;;
    *) return 1 ;;
  esac
}
in_another_terminal() {
  "$@" >~/dev.log 2>&1 &
  until grep -qs '^ready' ~/dev.log; do kill -0 $!; sleep 0.1; done
}
prints() {
  local got
  got=$(eval "$2" | xargs) && [ "$got" = "$1" ] || { echo "$2: printed '$got', want '$1'"; return 1; }
}
"""


def blocks(page, start="", end=None):
    """Returns the language and the text of each code block, or of those between two headings."""
    text = (ROOT / page).read_text()
    text = text[text.index(start):text.index(end) if end else None]
    return re.findall(r"^```(\w+)\n(.*?)^```", text, re.MULTILINE | re.DOTALL)


def script(page, start="", end=None):
    lines = []
    for language, text in blocks(page, start, end):
        if language == "sh":
            lines += map(command, text.splitlines())
        elif language == "go":
            lines += ["cat >main.go <<'GO'", text + "GO"]
        else:
            assert language == "python", f"{page}: cannot run a {language} block"
            saved = re.match(r"# (\w+\.py)\n", text)
            lines += [f"cat >{saved[1]} <<'PYTHON'" if saved else "\"$PYTHON\" - <<'PYTHON'", text + "PYTHON"]
    return "\n".join(lines) + "\n"


def command(line):
    if line.startswith("go run ./cmd/runnel dev"):
        return "in_another_terminal " + line
    if re.fullmatch(r"sleep \d+", line):
        return ""
    if found := re.fullmatch(r"(.*?) +# prints (.*)", line):
        check = shlex.join(["prints", found[2], found[1]])
        return f"until {check}; do sleep 1; done" if line.startswith(("find ", "aws s3 sync ")) else check
    return line


def with_free_ports(text):
    """Moves each range of ten ports to a free one. The last digit stays, because a script may compute it."""
    def is_free(tens):
        try:
            for digit in range(10):
                socket.create_server(("127.0.0.1", tens * 10 + digit)).close()
        except OSError:
            return False
        return True

    address = re.compile(r"(?<=127\.0\.0\.1:)\d{3}")
    free = filter(is_free, random.sample(range(1200, 3200), 200))
    moved = {tens: str(next(free)) for tens in set(address.findall(text))}
    return address.sub(lambda tens: moved[tens[0]], text)


def follow(text, directory, timeout=300):
    """Runs a script in an empty directory, and returns what it printed."""
    home, checkout, log = directory / "home", directory / "checkout", directory / "log"
    home.mkdir()
    checkout.mkdir()
    defaults = ("export RUNNEL_HTTP=127.0.0.1:4567 RUNNEL_GRPC=127.0.0.1:7070 RUNNEL_ADMIN=127.0.0.1:7071"
                " RUNNEL_ENDPOINT=127.0.0.1:7070\n")
    environment = {"HOME": str(home), "PATH": os.environ["PATH"], "BINARY": os.environ["RUNNEL"],
                   "PYTHON": sys.executable, "AWS_EC2_METADATA_DISABLED": "true"}
    with log.open("w") as out:
        shell = subprocess.Popen(["bash", "-c", with_free_ports(PRELUDE + defaults + text)], cwd=checkout, env=environment,
                                 stdin=subprocess.DEVNULL, stdout=out, stderr=out, start_new_session=True)
    try:
        with contextlib.suppress(subprocess.TimeoutExpired):
            shell.wait(timeout)
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(shell.pid, signal.SIGKILL)  # and the nodes that it started
    logs = [log, *home.glob("*.log"), *home.glob("*/*.log")]
    assert shell.wait() == 0, "\n".join(f.read_text() for f in logs)
    return log.read_text()
