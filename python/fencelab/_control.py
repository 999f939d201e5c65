"""The client of the control interface that ``fencelab emulate --control`` serves."""

import http.client
import json
from typing import Any
from urllib.parse import urlsplit

from ._errors import FencelabError


class Control:
    """A client for one device of the control interface."""

    def __init__(self, url: str, device: int) -> None:
        self._address = urlsplit(url).netloc
        self._path = f"/devices/{device}"

    def request(self, method: str, path: str = "", body: object = None) -> Any:
        """Send a request about the device, and return the answer."""
        # urllib would send the request to any proxy that the environment names.
        connection = http.client.HTTPConnection(self._address)
        try:
            connection.request(method, self._path + path, None if body is None else json.dumps(body))
            response = connection.getresponse()
            answer = json.loads(response.read())
        except (OSError, http.client.HTTPException) as error:
            message = f"the emulated device does not answer at http://{self._address}: {error}"
            raise FencelabError(message) from error
        finally:
            connection.close()
        if response.status >= 400:
            why = answer["error"]
            raise FencelabError("; ".join(why[key] for key in ("what", "mend") if key in why))
        return answer
