"""Fixtures that pytest finds by itself. Tests with equal options share a process, which is reset between them."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from copy import deepcopy
from pathlib import Path
from typing import Any

import pytest

from . import _current_test as current
from ._pytest_reports import Reports
from ._running import Broker, Cluster, start_broker, start_cluster

Options = dict[str, Any]


def pytest_configure(config: Any) -> None:
    config.pluginmanager.register(Reports())


def pytest_unconfigure() -> None:
    """Deletes the bytecode that pytest writes for a plugin.

    pip would not uninstall these files, and Python would then import their folder as an empty package.
    """
    for bytecode in Path(__file__).parent.glob("__pycache__/*-pytest-*.pyc"):
        with suppress(OSError):
            bytecode.unlink()


class _Shared:
    """Keeps the broker or cluster of the last test."""

    def __init__(self, start: Callable[..., Broker]) -> None:
        self._start = start
        self._options: Options | None = None
        self._running: Broker | None = None

    def for_test(self, options: Options) -> Iterator[Any]:
        if self._running is not None and self._running.is_running and options == self._options:
            with self._stopping_at_errors():
                self._running.reset(nodes=True)
        else:
            self.stop()
            self._running = self._start(**options)
            self._options = deepcopy(options)
            with self._stopping_at_errors():
                self._running._http.post("test", "claim")
        yield self._running
        # The services that `use()` has found or declared would outlast a reset.
        if self._running._was_used:
            self.stop()
        elif self._running.is_running:
            current.release(self._running._http)

    @contextmanager
    def _stopping_at_errors(self) -> Iterator[None]:
        """Only this test fails: the next test gets a new process."""
        try:
            yield
        except BaseException:
            self.stop()
            raise

    def stop(self) -> None:
        if self._running is not None:
            self._running.stop()


@pytest.fixture(scope="session")
def _odradek_shared() -> Iterator[tuple[_Shared, _Shared]]:
    broker, cluster = _Shared(start_broker), _Shared(start_cluster)
    yield broker, cluster
    broker.stop()
    cluster.stop()


@pytest.fixture
def odradek_broker_options() -> Options:
    """Override this fixture to return the options of `start_broker`."""
    return {}


@pytest.fixture
def odradek_cluster_options() -> Options:
    """Override this fixture to return the options of `start_cluster`."""
    return {}


@pytest.fixture
def odradek_broker(_odradek_shared: tuple[_Shared, _Shared], odradek_broker_options: Options) -> Iterator[Broker]:
    """A broker that has only the topics of its options."""
    yield from _odradek_shared[0].for_test(odradek_broker_options)


@pytest.fixture
def odradek_cluster(_odradek_shared: tuple[_Shared, _Shared], odradek_cluster_options: Options) -> Iterator[Cluster]:
    """A cluster that has only the topics of its options, and whose nodes all run."""
    yield from _odradek_shared[1].for_test(odradek_cluster_options)
