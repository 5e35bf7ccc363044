#!/bin/sh
# Holds the built binary against what AWS documents of S3: hundreds of named behaviours through aws-sdk-go-v2, on one
# node, on three nodes to which the requests go by turns, and on buckets with file ids. Takes about a minute.
#
# Arguments go to go test, for example: scripts/conform.sh -run 'TestListings/three_nodes' -v
set -eu
cd "$(dirname "$0")/.."
. scripts/lib.sh

mkdir -p .tools/bin
with_fast_compiler go build -o .tools/bin/grange ./cmd/grange

memory=""
[ ! -w /dev/shm ] || memory=/dev/shm
use_work_dir conform "$memory"
go_test -tags conform -count=1 -parallel 16 -timeout 10m ./test/conform \
	-conform.grange "$PWD/.tools/bin/grange" "$@"
