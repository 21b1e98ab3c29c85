"""Answers the broker when it asks whether a service is idle. The broker decides when to ask, and what follows."""

__lazy_modules__ = ["concurrent.futures"]

from collections.abc import Callable, Mapping
from concurrent.futures import Future, wait
from threading import Thread
from typing import Any, Literal

from ._http import Http

__tracebackhide__ = True

type IdleOption[Answer] = Mapping[str, Callable[[], Answer] | Literal[True]]


def in_thread[Result](work: Callable[[], Result]) -> Future[Result]:
    """Unlike those of an executor, the thread does not keep Python from exiting."""
    future: Future[Result] = Future()
    future.set_running_or_notify_cancel()

    def run() -> None:
        try:
            future.set_result(work())
        except BaseException as error:
            future.set_exception(error)

    Thread(target=run, name="odradek control", daemon=True).start()
    return future


def checked_idle[Answer](idle: IdleOption[Answer] | None) -> IdleOption[Answer]:
    if idle is None or (isinstance(idle, Mapping) and all(one is True or callable(one) for one in idle.values())):
        return idle or {}
    raise TypeError('idle must map each service to a function or to True, as in idle={"stock": outbox_is_empty}')


class Idle:
    def __init__(self, http: Http, functions: IdleOption[bool] | None = None) -> None:
        self._http = http
        self._functions = checked_idle(functions)
        self.names = ",".join(self._functions) or None

    def answering(self, result: dict[str, Any]) -> dict[str, Any]:
        """Takes the first response of a call, and returns its last."""
        while question := result.get("question"):
            result = self._http.post("test", "answer", id=question["id"], **self._answer(question))
        return result

    def _answer(self, question: dict[str, Any]) -> dict[str, object]:
        function = self._functions[question["service"]]
        if function is True:
            return {"idle": True}
        future = in_thread(function)
        if not wait([future], question["within_ms"] / 1000).done:
            return {}
        if error := future.exception():
            return {"error": repr(error)}
        answer: object = future.result()
        if isinstance(answer, bool):
            return {"idle": answer}
        return {"error": f"it must return True or False, got {answer!r}. An async function needs broker.aio.use"}
