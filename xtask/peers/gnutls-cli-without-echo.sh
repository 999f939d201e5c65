#!/bin/sh
# fence_ilo keeps typing while gnutls-cli prints an answer byte by byte. On a busy machine, the echo of the terminal then lands inside
# the answer, and the agent fails (docs/findings/http.md). Tests in real time give it this script as `gnutlscli_path`.
stty -echo
exec gnutls-cli "$@"
