"""Tells the broker where a test begins and ends."""

import sys
from collections.abc import Callable

from . import _current_test as current
from ._errors import ControlError, ServiceError
from ._http import Http
from ._idle import Idle
from ._names import with_python_names

__tracebackhide__ = True


class Use[Used]:
    def __init__(
        self,
        used: Used,
        http: Http,
        *,
        title: str | None,
        services: str | None,
        between: str | None,
        strict: bool | None,
        quiet_ms: int | None,
        timeout_ms: int | None,
        idle: Idle,
        set_idle: Callable[[Idle], None],
    ) -> None:
        self._used = used
        self._http = http
        self._title = title
        self._options = {"services": services, "between": between, "strict": strict, "timeout_ms": timeout_ms}
        self._quiet_ms = quiet_ms
        self._idle = idle
        self._set_idle = set_idle

    def __enter__(self) -> Used:
        current.warn_on_event_loop("use")
        title = self._title or (current.test and current.test.title)
        self._idle.answering(self._http.post("test", "begin", title=title, idle=self._idle.names, **self._options))
        self._set_idle(self._idle)
        current.in_use.append(self._http)
        return self._used

    def __exit__(self, _type: object, error: BaseException | None, _traceback: object) -> None:
        current.in_use.remove(self._http)
        self._set_idle(Idle(self._http))
        test = current.test
        # pytest does not raise the failure of a test inside its fixtures.
        failed = error is not None or (test is not None and test.has_failed)
        try:
            first = self._http.post("test", "end", failed=failed, quiet_ms=self._quiet_ms, idle=self._idle.names)
            result = with_python_names(self._idle.answering(first))
        except ControlError:
            if error is None:
                raise
            return
        if test is not None:
            test.warnings += result["warnings"]
        if result["failure"] and not isinstance(error, KeyboardInterrupt):
            raise ServiceError("\n\n".join(filter(None, [result["failure"], result["report"]])))
        if error is None or not result["report"]:
            return
        if test is None:
            print(result["report"], file=sys.stderr)
        else:
            test.reports[self._http] = result["report"]
