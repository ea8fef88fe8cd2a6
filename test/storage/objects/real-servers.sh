#!/usr/bin/env bash
# Runs tests against a real S3 server (Versity S3 Gateway) and a real HDFS, which it starts and stops.
#
#   test/storage/objects/real-servers.sh [PART OF A PATH...]    the default is storage/objects
#
# It needs tools/s3-server.sh and tools/hdfs-server.sh in SHARED_DIR or in ../shared, and Go, Java 17 and Maven for them.
# The servers listen on loopback, on six ports from FIRST_PORT (19500).
set -euo pipefail
cd "$(dirname "$(readlink -f "$0")")/../../.."
tools=${SHARED_DIR:-../shared}/tools
port=${FIRST_PORT:-19500}
if [[ ! -x $tools/s3-server.sh || ! -x $tools/hdfs-server.sh ]]; then
  echo "$tools does not have s3-server.sh and hdfs-server.sh: set SHARED_DIR" >&2
  exit 2
fi

data=$(mktemp -d)
finish() {
  [[ ! -d $data/s3 ]] || "$tools/s3-server.sh" stop "$data/s3" || true
  [[ ! -d $data/hdfs ]] || "$tools/hdfs-server.sh" stop "$data/hdfs" || true
  rm -rf "$data"
}
trap finish EXIT
trap 'exit 143' TERM INT HUP

"$tools/s3-server.sh" start "$port" "$data/s3"
"$tools/hdfs-server.sh" start $((port + 1)) "$data/hdfs"
TEST_S3_ENDPOINT=http://127.0.0.1:$port TEST_WEBHDFS=127.0.0.1:$((port + 1)) node bin/test.js "${@:-storage/objects}"
