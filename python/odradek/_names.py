"""The broker spells the controls as JavaScript does, and this package in snake case."""

import re
from functools import lru_cache
from typing import Any

_IN_MESSAGES = {
    "expectStop": "expect_stop",
    "ignoreTopics": "ignore_topics",
    "raise quietMs": "raise quiet, which is in seconds",
    "waitForGroup": "wait_for_group",
    "waitForIdle": "wait_for_idle",
    "waitForMessages": "wait_for_messages",
}
# Only a word between blanks counts, so that a name inside JSON or inside a test's id stays as it is.
_WORD = re.compile(rf"(?<!\S)({'|'.join(_IN_MESSAGES)})(?=[.,;:]?(\s|$))")


def camel_case(name: str) -> str:
    return re.sub("_(.)", lambda match: match[1].upper(), name)


@lru_cache(maxsize=1024)
def snake_case(name: str) -> str:
    return re.sub("([A-Z])", r"_\1", name).lower()


def with_python_names(messages: Any) -> Any:
    """Takes a message of the broker, or a list or dict of messages."""
    if isinstance(messages, dict):
        return {name: with_python_names(one) for name, one in messages.items()}
    if isinstance(messages, list):
        return [with_python_names(one) for one in messages]
    return _WORD.sub(lambda match: _IN_MESSAGES[match[1]], messages) if isinstance(messages, str) else messages
