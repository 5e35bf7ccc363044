#!/bin/sh
# Holds the built binary against what AWS documents of S3: hundreds of named behaviours through aws-sdk-go-v2, on one
# node, and on three nodes to which the requests go by turns. Takes less than a minute.
#
# Arguments go to go test, for example: scripts/conform.sh -run 'TestListings/three_nodes' -v
set -eu
cd "$(dirname "$0")/.."
. scripts/lib.sh

mkdir -p .tools/bin
with_fast_compiler go build -o .tools/bin/grange ./cmd/grange

# What a run writes lives in one directory, in memory where there is such a place, so that nothing is left behind
# however the run ends.
parent=${TMPDIR:-/tmp}
[ ! -w /dev/shm ] || parent=/dev/shm
work=$(mktemp -d "$parent/grange-conform.XXXXXX")
trap 'rm -rf "$work"' EXIT
export TMPDIR="$work"
go_test -tags conform -count=1 -parallel 16 -timeout 10m ./test/conform \
	-conform.grange "$PWD/.tools/bin/grange" "$@"
