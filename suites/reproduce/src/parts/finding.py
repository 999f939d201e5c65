"""The names that fencelab writes at the top of a reproducer. This file only gives them types for the other parts."""

from typing import Any

AGENT: str
SOURCE_FILE: str
LIBRARY_FOLDER: str
PLACEHOLDERS: "dict[str, str]"
ARGUMENTS: "list[str]"
INPUT: "list[str]"
ENVIRONMENT: "dict[str, str]"
HOST: str
PASSWORD: str
TOOLS: "list[str]"
ACTION: str
ASKED: "list[str]"
SEPARATOR: str
TIME_LIMIT: float
SILENCE_LIMIT: float
MUST_REACH: str
LOGOUT: str
PLUGS: "dict[str, str]"
TABLE: "list[dict[str, Any]]"
TEST_CERTIFICATE: str
TRUST_STORES: "dict[str, list[str]]"
BLOCK_DEVICES: "list[str]"
FILES: "dict[str, str]"
SERVICE_NAMES: "list[str]"
SERVICE_PORT: int
DIRECT_NAMES: "list[str]"
NODE: str
NODE_KEYS: "dict[str, str]"
DISKS: "list[dict[str, Any]]"
