import json
import os
import subprocess
import sys
import threading
from collections.abc import Iterable, Mapping
from contextlib import suppress
from typing import Any

from ._errors import StartError
from ._names import with_python_names
from ._program import environment, program

START_SECONDS = 120
# The broker limits its own stop to 35 seconds.
STOP_SECONDS = 45


def child_environment(variables: Mapping[str, str]) -> dict[str, str]:
    # These variables are meant for the application under test, or for another broker.
    inherited = {name: value for name, value in os.environ.items() if not name.startswith(("KAFKA_", "ODRADEK_"))}
    return environment({**inherited, **variables})


class OwnedProcess:
    """Runs `odradek --owned`, which ends when its standard input closes: also when this process is killed."""

    def __init__(self, flags: Iterable[str], variables: Mapping[str, str] = {}, timeout: float = START_SECONDS) -> None:
        self._process = subprocess.Popen(
            [*program(), "start", "--owned", *flags],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            encoding="utf-8",
            errors="replace",
            env=child_environment(variables),
            # Ctrl+C in a debugger must not stop the broker.
            start_new_session=True,
        )
        self._start_log: list[str] | None = []
        self._log_reader = threading.Thread(target=self._read_log, name="odradek log", daemon=True)
        self._log_reader.start()
        try:
            self.ready = self._read_ready_line(timeout)
        except BaseException:
            self.stop()
            raise
        self._start_log = None

    @property
    def is_running(self) -> bool:
        return self._process.poll() is None

    def stop(self) -> None:
        if os.name == "nt":
            self._process.stdin.close()
        else:
            # A forked child of this process would keep standard input open.
            self._process.terminate()
        try:
            self._process.wait(STOP_SECONDS)
        except subprocess.TimeoutExpired:
            self._process.kill()
            self._process.wait()
        self._log_reader.join()
        for pipe in (self._process.stdin, self._process.stdout, self._process.stderr):
            pipe.close()

    def _read_ready_line(self, timeout: float) -> dict[str, Any]:
        limit = threading.Timer(timeout, self._process.kill)
        limit.start()
        try:
            for line in self._process.stdout:
                # A module in NODE_OPTIONS may print first.
                if line.startswith('{"bootstrap":'):
                    return json.loads(line)
            code = self._process.wait()
            cause = f"was not ready after {timeout} s" if limit.finished.wait(0.1) else f"ended with code {code}"
        finally:
            limit.cancel()
        self._log_reader.join()
        raise StartError("".join(self._start_log).strip() or f"the broker {cause}")

    def _read_log(self) -> None:
        for line in self._process.stderr:
            if (start_log := self._start_log) is not None:
                start_log.append(line)
            # pytest replaces and closes sys.stderr at any time. The broker would block if this thread ended.
            with suppress(ValueError, OSError, AttributeError):
                sys.stderr.write(with_python_names(line))
