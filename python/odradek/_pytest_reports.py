"""Adds the brokers' reports to failed tests, and their warnings to pytest's summary."""

from collections.abc import Generator, Iterator
from contextlib import suppress
from typing import Any

import pytest

from . import _current_test as current
from ._aio import AsyncControls
from ._controls import Controls
from ._errors import ControlError, ServiceError


class Reports:
    def __init__(self) -> None:
        self._tests_by_warning: dict[str, list[str]] = {}

    @pytest.hookimpl(hookwrapper=True)
    def pytest_runtest_protocol(self) -> Iterator[None]:
        # A test can run pytest in its own process.
        outer = current.test
        yield
        current.test = outer

    @pytest.hookimpl(hookwrapper=True)
    def pytest_runtest_setup(self, item: Any) -> Iterator[None]:
        current.test = current.CurrentTest(item.nodeid)
        yield

    @pytest.hookimpl(hookwrapper=True)
    def pytest_runtest_teardown(self) -> Iterator[None]:
        if current.test is not None:
            current.test.is_tearing_down = True
            current.test.reports.clear()
        yield

    @pytest.hookimpl(hookwrapper=True)
    def pytest_runtest_makereport(self, item: Any, call: Any) -> Generator[None, Any]:
        result = (yield).get_result()
        if (test := current.test) is None:
            return
        # The message of a ServiceError has the report.
        if result.failed and not (call.excinfo and call.excinfo.errisinstance(ServiceError)):
            _add_reports(test, item, result)
        test.has_failed |= result.failed
        if result.when == "teardown":
            for http in list(current.started):
                test.collect(http, with_report=False)
            if test.warnings:
                # pytest-xdist sends the attributes of a result to the process that prints the summary.
                result.odradek_warnings = list(dict.fromkeys(test.warnings))

    def pytest_runtest_logreport(self, report: Any) -> None:
        for warning in getattr(report, "odradek_warnings", ()):
            self._tests_by_warning.setdefault(warning, []).append(report.nodeid)

    def pytest_terminal_summary(self, terminalreporter: Any) -> None:
        """Repeats the warnings, since pytest hides the output of a test that passes."""
        if self._tests_by_warning:
            terminalreporter.section("odradek warnings", yellow=True)
        for warning, (first, *others) in self._tests_by_warning.items():
            terminalreporter.line(warning)
            terminalreporter.line(f"  in {first}" + (f" and {len(others)} more" if others else ""))


def _add_reports(test: current.CurrentTest, item: Any, result: Any) -> None:
    """A broker that a fixture has given to the test is reported even if it has seen nothing."""
    values = (getattr(item, "funcargs", None) or {}).values()
    unwrapped = (one._controls if isinstance(one, AsyncControls) else one for one in values)
    given = {one._http: one for one in unwrapped if isinstance(one, Controls)}
    for http in dict.fromkeys([*current.started, *current.in_use]):
        test.collect(http, with_report=True)
    for http, broker in given.items():
        if http not in test.reports:
            with suppress(ControlError):
                test.reports[http] = broker.report()
    reports = list(test.reports.values())
    warnings = [text for text in dict.fromkeys(test.warnings) if not any(text in report for report in reports)]
    for text in filter(None, [*reports, "\n".join(warnings)]):
        # Unlike a section of the result, one of the traceback also goes into the JUnit file.
        if hasattr(result.longrepr, "addsection"):
            result.longrepr.addsection("odradek", text)
        else:
            result.sections.append(("odradek", text))
    test.reports.clear()
