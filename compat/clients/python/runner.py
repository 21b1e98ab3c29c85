"""Runs scenarios one after another, each with a time limit, and prints TAP, like lib/runner.js."""

import asyncio
import inspect
import os
import secrets
import subprocess
import sys
import threading
import time
import traceback
from collections.abc import Callable

BOOTSTRAP = os.environ["BOOTSTRAP_SERVERS"]
DEADLINE_S = 60
_RUN_ID = secrets.token_hex(3)
_scenarios: dict[str, Callable] = {}
_unique_names = 0


class Skip(Exception):
    """Raised by a scenario that cannot run in this environment."""


def scenario(name: str, *arguments: object) -> Callable[[Callable], Callable]:
    """Registers a function, or a coroutine function, that is called with the arguments."""

    def register(body: Callable) -> Callable:
        _scenarios[name] = lambda: body(*arguments)
        return body

    return register


def unique(prefix: str) -> str:
    """Returns a name that no earlier run has used, so that a suite can be repeated against the same broker."""
    global _unique_names
    _unique_names += 1
    return f"{prefix}-{_RUN_ID}-{_unique_names}"


def numbered(prefix: str, count: int) -> list[bytes]:
    return [f"{prefix}{i}".encode() for i in range(count)]


def eventually_equal(expected: object, probe: Callable[[], object]) -> None:
    end = time.monotonic() + 30
    while (found := probe()) != expected:
        assert time.monotonic() < end, f"{found} instead of {expected}"


def restart_broker(signal: str) -> None:
    """Restarts the broker with its data. The signal is SIGTERM or SIGKILL."""
    command = os.environ.get("RESTART_COMMAND")
    if not command:
        raise Skip("RESTART_COMMAND is not set, so this broker cannot be restarted")
    subprocess.run(["bash", "-c", command], env={**os.environ, "SIGNAL": signal}, check=True)


def empty_batches() -> list[tuple[str, str, list[bytes]]]:
    """Writes a new log of lib/empty-batches.js. Returns the topic, the level and the values of each isolation level."""
    script = os.environ.get("EMPTY_BATCHES_SCRIPT")
    if not script:
        raise Skip("only the suite's own broker gets this log")
    lines = subprocess.check_output(["node", script]).strip().split(b"\n")
    return [(topic.decode(), level.decode(), values) for topic, level, *values in map(bytes.split, lines)]


def _failure(body: Callable) -> str | Skip | None:
    """Returns why the scenario has failed or is skipped."""
    result: list[str | Skip | None] = []

    def call() -> None:
        try:
            pending = body()
            if inspect.iscoroutine(pending):
                asyncio.run(pending)
            result.append(None)
        except Skip as skip:
            result.append(skip)
        except BaseException:
            result.append(traceback.format_exc())

    thread = threading.Thread(target=call, daemon=True)
    thread.start()
    thread.join(DEADLINE_S)
    if result:
        return result[0]
    stack = traceback.format_stack(sys._current_frames()[thread.ident])
    return f"not finished after {DEADLINE_S} s; it is at:\n{''.join(stack)}"


def run(suite: str, wanted: list[str]) -> None:
    """Runs the scenarios whose name contains one of `wanted`, or all, and ends the process."""
    selected = {name: body for name, body in _scenarios.items() if not wanted or any(part in name for part in wanted)}
    print(f"TAP version 14\n# {suite} against {BOOTSTRAP}\n1..{len(selected)}", flush=True)
    passed = failed = skipped = 0
    for number, (name, body) in enumerate(selected.items(), 1):
        started = time.monotonic()
        failure = _failure(body)
        label = f"{number} - {suite}: {name}"
        duration = f"time={round((time.monotonic() - started) * 1000)}ms"
        if failure is None:
            passed += 1
            print(f"ok {label} # {duration}", flush=True)
        elif isinstance(failure, Skip):
            skipped += 1
            print(f"ok {label} # SKIP {failure}", flush=True)
        else:
            failed += 1
            print(f"not ok {label} # {duration}\n{failure}", flush=True)
    print(f"# {suite}: {passed} passed, {failed} failed, {skipped} skipped", flush=True)
    # A scenario that has exceeded its time limit may still be running.
    os._exit(1 if failed or not selected else 0)
