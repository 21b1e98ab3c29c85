__lazy_modules__ = ["http.client"]

import json
from collections.abc import Callable
from contextlib import closing
from http import HTTPStatus
from http.client import HTTPConnection, HTTPException
from typing import Any
from urllib.parse import quote, urlencode, urlsplit

from ._errors import ControlError, WaitTimeout
from ._names import camel_case, snake_case, with_python_names

__tracebackhide__ = True

ObjectHook = Callable[[dict[str, Any]], object]


class Http:
    """Calls the routes of /openapi.json, with names in snake case. Unlike urllib it ignores HTTP_PROXY."""

    def __init__(self, url: str, token: str | None, timeout: float | None = None) -> None:
        self._url = url
        self._token = token
        self._timeout = timeout
        self._headers = {} if token is None else {"Authorization": f"Bearer {token}"}

    def with_timeout(self, seconds: float) -> Http:
        return Http(self._url, self._token, seconds)

    def get(self, *path: object, **query: Any) -> Any:
        return _snake_case(self.get_raw(*path, **query))

    def get_raw(self, *path: object, object_hook: ObjectHook | None = None, **query: Any) -> Any:
        """Leaves the names of the answer as the broker spells them. `object_hook` is that of `json.loads`."""
        return self._call("GET", f"{_path(path)}?{urlencode(_given(query))}", None, object_hook)

    def post(self, *path: object, **body: object) -> Any:
        return _snake_case(self.post_raw(*path, **body))

    def post_raw(self, *path: object, **body: object) -> Any:
        text = json.dumps(_given(body), allow_nan=False, separators=(",", ":"))
        return self._call("POST", _path(path), text.encode())

    def delete(self, *path: object) -> Any:
        return _snake_case(self._call("DELETE", _path(path)))

    def _call(self, method: str, target: str, body: bytes | None = None, object_hook: ObjectHook | None = None) -> Any:
        try:
            with closing(HTTPConnection(urlsplit(self._url).netloc, timeout=self._timeout)) as connection:
                connection.request(method, target, body, self._headers)
                response = connection.getresponse()
                text = response.read()
        except (OSError, HTTPException) as error:
            raise ControlError(f"the broker at {self._url} does not answer: {error}") from error
        if response.status == HTTPStatus.OK:
            return json.loads(text, object_hook=object_hook)
        try:
            message = json.loads(text)["error"]
        except ValueError:
            message = f"{method} {target}: {response.status} {response.reason}"
        raise (WaitTimeout if response.status == HTTPStatus.GATEWAY_TIMEOUT else ControlError)(
            with_python_names(message)
        )


def _path(parts: tuple[object, ...]) -> str:
    return "".join(f"/{quote(str(part), safe='')}" for part in parts)


def _given(fields: dict[str, object]) -> dict[str, object]:
    return {camel_case(name): value for name, value in fields.items() if value is not None}


def _snake_case(result: Any) -> Any:
    if isinstance(result, dict):
        return {snake_case(name): _snake_case(value) for name, value in result.items()}
    return [_snake_case(item) for item in result] if isinstance(result, list) else result
