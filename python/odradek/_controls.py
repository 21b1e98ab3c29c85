"""The test controls of a broker or cluster. Times are in seconds; a wait gives up after 10 unless it has a timeout."""

from collections.abc import Callable, Iterable, Mapping
from datetime import datetime, timedelta
from functools import cached_property, partial
from itertools import chain
from time import monotonic, sleep
from typing import Any, Literal, Self, overload

from ._aio import AsyncControls
from ._current_test import warn_on_event_loop
from ._errors import WaitTimeout
from ._http import Http
from ._idle import Idle, IdleOption
from ._records import DecodedMessage, Message, NewRecord, messages_in, records_json, warn_of_notes
from ._use import Use

Fields = dict[str, Any]
DEFAULT_TIMEOUT = 10
POLL_SECONDS = 0.05
# pytest then shows the line of the test in place of these functions.
__tracebackhide__ = True


def _ms(seconds: float | None) -> int | None:
    return None if seconds is None else round(seconds * 1000)


def _names(names: str | Iterable[str] | None) -> str | None:
    return names if names is None or isinstance(names, str) else ",".join(names)


def _duration_text(duration: str | float | timedelta | None) -> str | None:
    if isinstance(duration, timedelta):
        duration = duration.total_seconds()
    return duration if duration is None or isinstance(duration, str) else f"{_ms(duration)}ms"


class Fault:
    def __init__(self, http: Http, fields: Fields) -> None:
        self._http = http
        self.id: int = fields["id"]
        self.description: str = fields["description"]

    def __repr__(self) -> str:
        return f"<Fault {self.id}: {self.description}>"

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.remove()

    @property
    def hits(self) -> int:
        """Number of requests that the fault has hit."""
        return self._http.get("faults", self.id)["hits"]

    def hit(self, times: int = 1, *, timeout: float | None = None) -> None:
        """Waits until the fault has hit this number of requests."""
        warn_on_event_loop("hit")
        self._http.get("faults", self.id, hits=times, timeout_ms=_ms(timeout))

    def remove(self) -> None:
        self._http.delete("faults", self.id)


class Faults:
    """The options of a fault are topic, partition, client_id, times, probability, seed and handled."""

    def __init__(self, http: Http) -> None:
        self._http = http

    def error(self, api: str, error: str, **options: object) -> Fault:
        """Answers requests with an error, as in `error("Produce", "NOT_ENOUGH_REPLICAS", times=2)`."""
        return self._add(api=api, error=error, **options)

    def delay(self, api: str, seconds: float, **options: object) -> Fault:
        """Waits this number of seconds before it handles a request."""
        return self._add(api=api, delay_ms=_ms(seconds), **options)

    def disconnect(self, api: str, **options: object) -> Fault:
        """Closes the connection instead of answering a request."""
        return self._add(api=api, disconnect=True, **options)

    def list(self) -> list[Fault]:
        return [Fault(self._http, fields) for fields in self._http.get("faults")]

    def clear(self) -> None:
        self._http.delete("faults")

    def _add(self, **fields: object) -> Fault:
        return Fault(self._http, self._http.post("faults", **fields))


class Clock:
    """The time of records, groups and transactions."""

    def __init__(self, http: Http) -> None:
        self._http = http

    @property
    def now(self) -> datetime:
        return datetime.fromisoformat(self._http.get("clock")["now"].replace("Z", "+00:00"))

    def advance(self, duration: str | float | timedelta, *, keep_sessions: bool = False) -> None:
        """Sets the clock forward, by seconds or by a text such as "8d". Whatever is too old then expires at once."""
        self._http.post("clock", advance=_duration_text(duration), keep_sessions=keep_sessions)


class Activity:
    """What clients did since the last clear or reset."""

    def __init__(self, http: Http) -> None:
        self._http = http

    def requests(self, *, client_id: str | None = None, api: str | None = None) -> list[Fields]:
        return self._http.get("requests", client_id=client_id, api=api)

    def clients(self) -> list[Fields]:
        return self._http.get("clients")

    def events(
        self,
        *,
        topic: str | None = None,
        group_id: str | None = None,
        client_id: str | None = None,
        kind: str | None = None,
        with_tools: bool = False,
    ) -> list[Fields]:
        """Returns what has happened, as `odradek watch --json` prints it."""
        tools = "true" if with_tools else None
        return self._http.get(
            "events", topic=topic, group_id=group_id, client_id=client_id, kind=kind, with_tools=tools
        )

    def group_events(self, group_id: str) -> list[Fields]:
        return self._http.get("groups", group_id, "events")

    def producers(self) -> list[Fields]:
        return self._http.get("producers")

    def transactions(self) -> list[Fields]:
        return self._http.get("transactions")


class Controls:
    """The controls at a URL, for example of `odradek --controls 9404` in a container."""

    def __init__(self, url: str, token: str | None = None) -> None:
        self._http = Http(url, token)
        self._was_used = False
        self._idle = Idle(self._http)
        self.controls_url = url
        self.faults = Faults(self._http)
        self.clock = Clock(self._http)
        self.activity = Activity(self._http)

    @cached_property
    def aio(self) -> AsyncControls:
        """The same controls as awaitables, which do not block the event loop."""
        return AsyncControls(self)

    def use(
        self,
        title: str | None = None,
        *,
        services: str | Iterable[str] = (),
        idle: IdleOption[bool] | None = None,
        between: Literal["clear", "reset"] | None = None,
        strict: bool | None = None,
        quiet: float | None = None,
        timeout: float | None = None,
    ) -> Use[Self]:
        """Returns a context manager for one test, which begins with its services ready and its topics empty.

        The end waits for the services, and raises ServiceError if one has crashed. The services are the groups in
        `services`, and those that `wait_for_group` has declared.

        `idle` maps a service to a function that says whether it has finished what follows its commits, such as the rows
        of an outbox, or to True if nothing follows them. The function runs in another thread. If each service has an
        entry, `wait_for_idle` and the end need no quiet time. A service without a group can have any name there.

        `between` says whether the test begins with a clear or a reset. By default it is a reset only without services.
        With `strict`, which is the default with services, a warning that tests may affect each other raises too.

        `title` names the test in messages; pytest supplies it. `timeout` limits the wait at the beginning, and `quiet`
        is the time without writes at the end.
        """
        self._was_used = True
        return Use(
            self,
            self._http,
            title=title,
            services=_names(services) or None,
            between=between,
            strict=strict,
            quiet_ms=_ms(quiet),
            timeout_ms=_ms(timeout),
            idle=Idle(self._http, idle),
            set_idle=partial(setattr, self, "_idle"),
        )

    def produce(self, topic: str, records: Iterable[NewRecord]) -> list[Fields]:
        """Writes records, and returns their partitions and offsets.

        A record is a value, a message that was read, or a dict of value, key, headers, partition and timestamp. The
        topic's format encodes what is not bytes, unless value_subject or key_subject names a schema.
        """
        if isinstance(records, str | bytes | Mapping | Message):
            raise TypeError("records must be a list: put a single record in brackets")
        return self._http.post_raw("topics", topic, "messages", records=records_json(records))

    @overload
    def messages(self, topic: str, *, decode: Literal[True], latest: bool = False) -> list[DecodedMessage]: ...
    @overload
    def messages(self, topic: str, *, decode: bool = False, latest: bool = False) -> list[Message]: ...
    def messages(self, topic: str, *, decode: bool = False, latest: bool = False) -> list[Any]:
        """Returns the committed records of a topic. `decode` uses its formats or the registry, or else parses JSON.

        With `latest`, only the newest record of each key in each partition is returned, without deleted keys.
        """
        return _messages_of(self._http.get_raw("topics", topic, "messages", **_reading(decode, latest)), decode)

    @overload
    def wait_for_messages(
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
    def wait_for_messages(
        self,
        topic: str,
        count: int = 1,
        *,
        where: Callable[[Message], object] | None = None,
        decode: bool = False,
        latest: bool = False,
        timeout: float | None = None,
    ) -> list[Message]: ...
    def wait_for_messages(
        self,
        topic: str,
        count: int = 1,
        *,
        where: Callable[[Any], object] | None = None,
        decode: bool = False,
        latest: bool = False,
        timeout: float | None = None,
    ) -> list[Any]:
        """Returns all committed records when there are at least `count`. `where` selects the records that count."""
        warn_on_event_loop("wait_for_messages")
        remaining = DEFAULT_TIMEOUT if timeout is None else timeout
        deadline = monotonic() + remaining
        reading = _reading(decode, latest)
        # If too few records come, the broker can say why.
        first = self._http.get_raw("topics", topic, "messages", count=count, timeout_ms=_ms(timeout), **reading)
        messages = _messages_of(first, decode)
        if where is None:
            return messages
        selected, cursor, is_whole = list(filter(where, messages)), None, True
        while True:
            # The pauses are counted too, since freezegun stops the clock.
            must_end = len(selected) >= count or remaining <= 0 or monotonic() >= deadline
            if must_end and is_whole:
                break
            if not must_end:
                sleep(POLL_SECONDS)
                remaining -= POLL_SECONDS
            # Only a whole read has the order of `messages`, and lacks what has been removed or replaced.
            changes = self._http.get_raw("topics", topic, "changes", cursor=None if must_end else cursor, **reading)
            added, cursor, is_whole = _messages_of(changes["records"], decode), changes["cursor"], changes["isWhole"]
            messages = added if is_whole else messages + added
            # `where` may compare with a variable that another thread has set since.
            selected = [*filter(where, messages)] if is_whole or not added else [*selected, *filter(where, added)]
        if len(selected) >= count:
            return selected
        found = f"{len(selected)} of the {len(messages)} records of {topic}"
        raise WaitTimeout(f"`where` selects {found}, and the wait needs {count}")

    def wait_for_group(
        self, group_id: str, *, members: int = 1, service: bool = False, timeout: float | None = None
    ) -> Fields:
        """Returns a group when each member has its partitions and its positions.

        With `service`, `wait_for_idle` and `wait_for_no_lag` fail from now on while the group is gone.
        """
        warn_on_event_loop("wait_for_group")
        declared = "true" if service else None
        return self._http.get("groups", group_id, members=members, service=declared, timeout_ms=_ms(timeout))

    def expect_stop(self, group_id: str) -> None:
        """Lets a group leave or die without failing a wait, until a new member joins it."""
        self._http.post("groups", group_id, "expect-stop")

    def wait_for_no_lag(
        self, group_id: str, *, topics: str | Iterable[str] = (), timeout: float | None = None
    ) -> list[Fields]:
        """Returns the offsets of a group when it has committed all records of its topics, or of `topics`."""
        warn_on_event_loop("wait_for_no_lag")
        return self._http.get("groups", group_id, "lag", topics=_names(topics) or None, timeout_ms=_ms(timeout))

    def wait_for_idle(
        self,
        *,
        groups: str | Iterable[str] | None = None,
        ignore_topics: str | Iterable[str] = (),
        quiet: float | None = None,
        timeout: float | None = None,
    ) -> None:
        """Waits until all groups with members, or `groups`, have committed all records, and no transaction is open.

        The functions `idle` of `use` must return True. Unless each service has one, nothing may then be written for
        `quiet` seconds, by default 0.1. The lag and the writes of `ignore_topics` do not count.
        A group that `wait_for_group` has declared as a service must be running.
        """
        warn_on_event_loop("wait_for_idle")
        names = {"groups": _names(groups), "ignore_topics": _names(ignore_topics) or None}
        idle = self._idle
        idle.answering(self._http.get("idle", **names, idle=idle.names, quiet_ms=_ms(quiet), timeout_ms=_ms(timeout)))

    def wait_for_partition(
        self,
        topic: str,
        partition: int,
        *,
        leader: int | None = None,
        isr: Iterable[int] | None = None,
        timeout: float | None = None,
    ) -> Fields:
        """Returns a partition when it has this leader (-1 for none) and exactly this ISR, or else any leader."""
        warn_on_event_loop("wait_for_partition")
        ids = None if isr is None else ",".join(map(str, isr))
        return self._http.get("topics", topic, "partitions", partition, leader=leader, isr=ids, timeout_ms=_ms(timeout))

    def findings(self, *, ignore: Iterable[str] = ()) -> list[Fields]:
        """Returns what goes wrong, with the evidence and what to change."""
        return self._http.get("findings", ignore=_names(ignore))

    def report(self) -> str:
        """Returns a screen of text for a failed test: its likely cause, and what the broker has seen."""
        return self._http.get("report")["text"]

    def move_leader(self, topic: str, partition: int, node_id: int) -> None:
        self._http.post("topics", topic, "leader", partition=partition, node_id=node_id)

    def chaos(
        self,
        *,
        seed: int | None = None,
        duration: str | float | timedelta | None = None,
        expect: str | Iterable[str] = (),
        exactly_once: bool = False,
        patience: str | float | timedelta | None = None,
        each_record: bool | None = None,
        match: str | None = None,
        feed: str | Mapping[str, str | list[Mapping[str, Any]] | None] | None = None,
        feed_rate: int | None = None,
        allow: str | Iterable[str] = (),
        strict: bool | None = None,
    ) -> int:
        """Begins a chaos run in a cluster, and returns its seed. The failures wait for the application.

        `expect` has pairs such as "orders:invoices": each key of the first topic must reach the second topic.
        `feed` is a topic, or maps topics to their records: a list of dicts, a text of JSON lines, or None.
        """
        feeds = {feed: None} if isinstance(feed, str) else feed or {}
        return self._http.post(
            "chaos",
            seed=seed,
            duration=_duration_text(duration),
            expect=[expect] if isinstance(expect, str) else list(expect),
            exactly_once=exactly_once,
            patience=_duration_text(patience),
            each_record=each_record,
            match=match,
            feed=[{"topic": topic} | ({} if given is None else {"records": given}) for topic, given in feeds.items()],
            feed_rate=feed_rate,
            allow=[allow] if isinstance(allow, str) else list(allow),
            strict=strict,
        )["seed"]

    def verdict(self) -> Fields:
        """Waits until the failures are over and the application has caught up, and returns the report of the run."""
        warn_on_event_loop("verdict")
        return self._http.get("verdict")

    def processed(self, records: Iterable[Mapping[str, Any]]) -> None:
        """Reports input records as processed. Each is a dict of topic and key, or of topic, partition and offset."""
        if isinstance(records, Mapping):
            raise TypeError("records must be a list: put a single record in brackets")
        self._http.post("processed", records=[dict(record) for record in records])

    def clear(self, *, topics: str | Iterable[str] | None = None, timeout: float | None = None) -> None:
        """Removes the records of all topics, or of `topics`, while their clients keep running. Also ends the faults."""
        self._http.post("clear", topics=_names(topics), timeout_ms=_ms(timeout))

    def reset(self, *, nodes: bool = False) -> None:
        """Deletes topics, groups, open transactions and faults, and creates the topics of the start again.

        With `nodes`, it first heals and starts all nodes of a cluster.
        """
        self._http.post("reset", nodes=nodes or None)

    def restart(self) -> None:
        """Stops a single broker, and starts it again with its data and its ports, as `docker restart` does."""
        self._http.post("broker", "restart")

    def pause(self) -> None:
        """Makes a single broker stop serving its clients, which stay connected, as `docker pause` does."""
        self._http.post("broker", "pause")

    def unpause(self) -> None:
        """Ends the pause. `restart`, `clear`, `reset`, `restore` and the end of a test end it too."""
        self._http.post("broker", "unpause")

    def snapshot(self, name: str = "default") -> None:
        """Keeps topics, committed records and group offsets in memory."""
        self._http.post("snapshots", name)

    def restore(self, name: str = "default") -> None:
        """Replaces all topics and groups with the contents of a snapshot."""
        self._http.post("snapshots", name, "restore")


def _reading(decode: bool, latest: bool) -> Fields:
    form = "decoded-columns" if decode else "columns"
    return {"format": form, "object_hook": _as_messages, "latest": "true" if latest else None}


def _as_messages(fields: Fields) -> list[Message] | Fields:
    """Converts each page as soon as it is parsed, which takes less memory."""
    return messages_in(fields) if "offsets" in fields else fields


def _messages_of(pages: list[Any], decode: bool) -> list[Message]:
    messages = list(chain.from_iterable(pages))
    if decode:
        warn_of_notes(messages)
    return messages
