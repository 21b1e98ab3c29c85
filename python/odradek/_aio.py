"""The controls as awaitables. Each runs in a thread, so that an application on the same event loop keeps working."""

from __future__ import annotations

__lazy_modules__ = ["asyncio", "inspect"]

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine, Iterable
from contextlib import asynccontextmanager, suppress
from functools import wraps
from inspect import isawaitable
from typing import TYPE_CHECKING, Any, Literal, Self, overload

from ._errors import OdradekError
from ._idle import IdleOption, checked_idle, in_thread
from ._records import DecodedMessage, Message

if TYPE_CHECKING:
    from ._controls import Activity, Clock, Controls, Fault, Faults
    from ._running import Broker, Cluster, Node

__tracebackhide__ = True


def _in_thread[Result](work: Callable[[], Result]) -> asyncio.Future[Result]:
    """Avoids the loop's executor: the application needs its few threads, and the loop cannot close while one waits."""
    return asyncio.wrap_future(in_thread(work))


def _on_loop(idle: Callable[[], bool | Awaitable[bool]]) -> Callable[[], bool]:
    loop = asyncio.get_running_loop()

    async def ask() -> bool:
        answer = idle()
        return await answer if isawaitable(answer) else answer

    return lambda: asyncio.run_coroutine_threadsafe(ask(), loop).result()


def _awaitable[**Arguments, Result](
    control: Callable[Arguments, Result],
) -> Callable[Arguments, Coroutine[Any, Any, Result]]:
    @wraps(control)
    async def call(*args: Arguments.args, **kwargs: Arguments.kwargs) -> Result:
        return await _in_thread(lambda: control(*args, **kwargs))

    return call


class AsyncFault:
    def __init__(self, fault: Fault) -> None:
        self.id = fault.id
        self.description = fault.description
        self.hits = _awaitable(lambda: fault.hits)
        self.hit = _awaitable(fault.hit)
        self.remove = _awaitable(fault.remove)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.remove()


def _adding_fault[**Arguments](add: Callable[Arguments, Fault]) -> Callable[Arguments, Coroutine[Any, Any, AsyncFault]]:
    @wraps(add)
    async def call(*args: Arguments.args, **kwargs: Arguments.kwargs) -> AsyncFault:
        return AsyncFault(await _awaitable(add)(*args, **kwargs))

    return call


class AsyncFaults:
    def __init__(self, faults: Faults) -> None:
        self.error = _adding_fault(faults.error)
        self.delay = _adding_fault(faults.delay)
        self.disconnect = _adding_fault(faults.disconnect)
        self.list = _awaitable(lambda: [AsyncFault(fault) for fault in faults.list()])
        self.clear = _awaitable(faults.clear)


class AsyncClock:
    def __init__(self, clock: Clock) -> None:
        self.now = _awaitable(lambda: clock.now)
        self.advance = _awaitable(clock.advance)


class AsyncActivity:
    def __init__(self, activity: Activity) -> None:
        self.requests = _awaitable(activity.requests)
        self.clients = _awaitable(activity.clients)
        self.events = _awaitable(activity.events)
        self.group_events = _awaitable(activity.group_events)
        self.producers = _awaitable(activity.producers)
        self.transactions = _awaitable(activity.transactions)


class AsyncControls:
    """Has the methods of `Controls`. A property that asks the broker is a method here, as in `await clock.now()`."""

    def __init__(self, controls: Controls) -> None:
        self._controls = controls
        self.controls_url = controls.controls_url
        self.faults = AsyncFaults(controls.faults)
        self.clock = AsyncClock(controls.clock)
        self.activity = AsyncActivity(controls.activity)
        self.produce = _awaitable(controls.produce)
        self.wait_for_group = _awaitable(controls.wait_for_group)
        self.expect_stop = _awaitable(controls.expect_stop)
        self.wait_for_no_lag = _awaitable(controls.wait_for_no_lag)
        self.wait_for_idle = _awaitable(controls.wait_for_idle)
        self.wait_for_partition = _awaitable(controls.wait_for_partition)
        self.findings = _awaitable(controls.findings)
        self.report = _awaitable(controls.report)
        self.move_leader = _awaitable(controls.move_leader)
        self.chaos = _awaitable(controls.chaos)
        self.verdict = _awaitable(controls.verdict)
        self.processed = _awaitable(controls.processed)
        self.clear = _awaitable(controls.clear)
        self.reset = _awaitable(controls.reset)
        self.restart = _awaitable(controls.restart)
        self.pause = _awaitable(controls.pause)
        self.unpause = _awaitable(controls.unpause)
        self.snapshot = _awaitable(controls.snapshot)
        self.restore = _awaitable(controls.restore)

    @asynccontextmanager
    async def use(
        self,
        title: str | None = None,
        *,
        services: str | Iterable[str] = (),
        idle: IdleOption[bool | Awaitable[bool]] | None = None,
        between: Literal["clear", "reset"] | None = None,
        strict: bool | None = None,
        quiet: float | None = None,
        timeout: float | None = None,
    ) -> AsyncIterator[Self]:
        """Does what `Controls.use` does, for `async with`. The `idle` functions run on this loop, and may be async."""
        asked: IdleOption[bool] = {
            name: one if one is True else _on_loop(one) for name, one in checked_idle(idle).items()
        }
        use = self._controls.use(
            title, services=services, idle=asked, between=between, strict=strict, quiet=quiet, timeout=timeout
        )
        end = _awaitable(use.__exit__)
        beginning = _in_thread(use.__enter__)
        try:
            await asyncio.shield(beginning)
        except asyncio.CancelledError:
            # The broker begins the test anyway, and would refuse all later tests.
            with suppress(OdradekError):
                await beginning
                await end(None, None, None)
            raise
        try:
            yield self
        except BaseException as error:
            await end(type(error), error, error.__traceback__)
            raise
        await end(None, None, None)

    @overload
    async def messages(self, topic: str, *, decode: Literal[True], latest: bool = False) -> list[DecodedMessage]: ...
    @overload
    async def messages(self, topic: str, *, decode: bool = False, latest: bool = False) -> list[Message]: ...
    async def messages(self, topic: str, *, decode: bool = False, latest: bool = False) -> list[Any]:
        return await _in_thread(lambda: self._controls.messages(topic, decode=decode, latest=latest))

    @overload
    async def wait_for_messages(
        self,
        topic: str,
        count: int = 1,
        *,
        where: Callable[[DecodedMessage], object] | None = None,
        decode: Literal[True],
        latest: bool = False,
        timeout: float | None = None,
    ) -> list[DecodedMessage]: ...
    @overload
    async def wait_for_messages(
        self,
        topic: str,
        count: int = 1,
        *,
        where: Callable[[Message], object] | None = None,
        decode: bool = False,
        latest: bool = False,
        timeout: float | None = None,
    ) -> list[Message]: ...
    async def wait_for_messages(
        self,
        topic: str,
        count: int = 1,
        *,
        where: Callable[[Any], object] | None = None,
        decode: bool = False,
        latest: bool = False,
        timeout: float | None = None,
    ) -> list[Any]:
        wait = self._controls.wait_for_messages
        return await _in_thread(lambda: wait(topic, count, where=where, decode=decode, latest=latest, timeout=timeout))


class AsyncBroker(AsyncControls):
    def __init__(self, broker: Broker) -> None:
        super().__init__(broker)
        self.bootstrap_servers = broker.bootstrap_servers
        self.schema_registry_url = broker.schema_registry_url
        self.is_running = _awaitable(lambda: broker.is_running)
        self.stop = _awaitable(broker.stop)


class AsyncNode:
    def __init__(self, node: Node) -> None:
        self.id = node.id
        self.bootstrap_servers = node.bootstrap_servers
        self.schema_registry_url = node.schema_registry_url
        self.is_running = _awaitable(lambda: node.is_running)
        self.kill = _awaitable(node.kill)
        self.stop = _awaitable(node.stop)
        self.start = _awaitable(node.start)
        self.isolate = _awaitable(node.isolate)
        self.heal = _awaitable(node.heal)
        self.stall = _awaitable(node.stall)
        self.release = _awaitable(node.release)


class AsyncCluster(AsyncBroker):
    def __init__(self, cluster: Cluster) -> None:
        super().__init__(cluster)
        self._cluster = cluster
        self.nodes = [AsyncNode(node) for node in cluster.nodes]

    def node(self, node_id: int) -> AsyncNode:
        return AsyncNode(self._cluster.node(node_id))
