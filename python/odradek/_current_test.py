"""What the brokers of this process and the pytest plugin know about the test that is running."""

import sys
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any

from ._http import Http
from ._names import with_python_names

# A broker that hangs must not hold up the test runner.
SUMMARY_SECONDS = 10


@dataclass
class CurrentTest:
    title: str | None = None
    has_failed: bool = False
    is_tearing_down: bool = False
    warnings: list[str] = field(default_factory=list)
    reports: dict[Http, str] = field(default_factory=dict)

    def collect(self, http: Http, *, with_report: bool, ends_faults: bool = False) -> None:
        """Keeps the new warnings of a broker, and its report if it has seen activity."""
        # The test may have killed the broker, or a plugin may forbid sockets. Neither may change the test's result.
        # pytest.fail and pytest.skip raise no Exception. Only the plugin creates this class, so pytest is installed.
        import pytest

        with suppress(Exception, pytest.fail.Exception, pytest.skip.Exception):
            quick_http = http.with_timeout(SUMMARY_SECONDS)
            if ends_faults:
                summary: dict[str, Any] = quick_http.post("test", "end", failed=with_report)
            else:
                summary = quick_http.post("test", "summary", failed=with_report)
            summary = with_python_names(summary)
            self.warnings += summary["warnings"]
            if summary["report"]:
                self.reports.setdefault(http, summary["report"])


# Only the plugin sets this, so it is None under other runners.
test: CurrentTest | None = None
# The brokers that this process has started and not stopped, and those inside `use()`.
started: list[Http] = []
in_use: list[Http] = []


def release(http: Http) -> None:
    """Keeps what a broker can tell about the test, before a stop or a reset loses it."""
    if test is not None:
        test.collect(http, with_report=not test.is_tearing_down, ends_faults=http not in in_use)


def warn_on_event_loop(call: str) -> None:
    """Avoids the module `warnings`, which would fail a suite that treats warnings as errors."""
    if (asyncio := sys.modules.get("asyncio")) is None:
        return
    try:
        asyncio.get_running_loop()
    except RuntimeError:
        return
    text = (
        f"{call}() has blocked the event loop, so a producer or service on that loop could not work meanwhile. "
        "In async code, use the controls of broker.aio."
    )
    if test is None:
        print(f"odradek: {text}", file=sys.stderr)
    else:
        test.warnings.append(text)
