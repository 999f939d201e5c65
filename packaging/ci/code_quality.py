"""Converts fencelab's SARIF on standard input into a Code Quality report, which GitLab shows in a merge request."""

import hashlib
import json
import re
import sys
from typing import Any
from urllib.parse import unquote

SEVERITIES = {"error": "critical", "warning": "major", "note": "info"}


def convert(result: "dict[str, Any]") -> "dict[str, Any]":
    """Returns the entry for one result that has a place."""
    place = result["locations"][0]["physicalLocation"]
    path = unquote(re.sub("^file://", "", place["artifactLocation"]["uri"]))
    line = place.get("region", {}).get("startLine", 1)
    # GitLab compares two branches by the fingerprints, so that of a finding must not change when its line moves.
    identity = result.get("partialFingerprints") or [result["ruleId"], path, line]
    return {
        "description": result["message"]["text"],
        "check_name": result["ruleId"],
        "fingerprint": hashlib.sha256(json.dumps(identity).encode()).hexdigest(),
        "severity": SEVERITIES[result["level"]],
        "location": {"path": path, "lines": {"begin": line}},
    }


if __name__ == "__main__":
    results = json.load(sys.stdin.buffer)["runs"][0]["results"]
    json.dump([convert(result) for result in results if "locations" in result], sys.stdout, indent=1)
