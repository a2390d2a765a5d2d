"""Runs a job's script with the arguments in argv.json, and leaves its exception in the file `error`."""

import contextlib
import importlib
import json
import os
import runpy
import sys
import traceback

HERE = os.path.dirname(os.path.abspath(__file__))


def prepare_spark() -> None:
    # spark-submit merges Python's error output into its standard output. Its own is still separate.
    with contextlib.suppress(OSError), open(f"/proc/{os.getppid()}/fd/2", "ab") as errors:
        os.dup2(errors.fileno(), 2)
    if importlib.import_module("sitecustomize").visible_pid() is None:  # each task then starts Python, which is slow
        importlib.import_module("pyspark").SparkContext.setSystemProperty("spark.python.use.daemon", "false")
    importlib.import_module("awsglue.bootstrap").install()


def report(error: BaseException) -> None:
    lines = f"{type(error).__name__}: {error}".splitlines()
    message = "\n".join(line for line in lines if line.strip() and not line.startswith(("\tat ", "\t... ")))  # Java's frames
    if len(message) > 1500:  # the cause of a failed task comes last
        message = f"{message[:700]} ... {message[-700:]}"
    with contextlib.suppress(OSError), open(os.path.join(HERE, "error"), "w", encoding="utf-8", errors="replace") as file:
        file.write(message.removesuffix(": "))


def main() -> None:
    with open(os.path.join(HERE, "argv.json"), encoding="utf-8") as file:
        sys.argv = json.load(file)
    script = sys.argv[0]
    try:
        if "PYSPARK_GATEWAY_PORT" in os.environ:
            prepare_spark()
        runpy.run_path(script, run_name="__main__")
    except SystemExit as error:
        if error.code:
            report(error)
        raise
    except Exception as error:  # noqa: BLE001
        report(error)
        frames = error.__traceback__
        while frames and frames.tb_frame.f_code.co_filename != script:
            frames = frames.tb_next
        traceback.print_exception(type(error), error, frames)
        sys.exit(1)


if __name__ == "__main__":
    main()
