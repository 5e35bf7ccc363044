#!/bin/sh
# Runs clusters of the built binary in several towns (network namespaces), and breaks them. Needs root and /dev/net/tun;
# without, the tests are skipped.
#
#   scripts/cluster-test.sh               the form of a few minutes, part of make test-system
#   scripts/cluster-test.sh --full        every number as large as promised
#   scripts/cluster-test.sh --soak 30m    try the linearizability for as long as asked
#   scripts/cluster-test.sh --geo         measure latency and throughput between towns
#   scripts/cluster-test.sh --internet    measure what visitors see when a site is cut off or changes its address
#
# Further arguments go to go test, for example: scripts/cluster-test.sh -run Single -cluster.seed 7
set -eu
cd "$(dirname "$0")/.."
. scripts/lib.sh

timeout=30m
form=""
deps=""
case "${1:-}" in
--full)
	form=-cluster.full
	deps=--gitea
	timeout=5h
	shift
	;;
--soak)
	form="-cluster.soak=$2 -run=Faults -v"
	timeout=0
	shift 2
	;;
--geo)
	form="-cluster.geo -run=Between -v"
	timeout=30m
	shift
	;;
--internet)
	form="-cluster.internet -run=MeasureOutages -v"
	timeout=60m
	shift
	;;
esac

scripts/test-deps "$deps"
mkdir -p .tools/bin
with_fast_compiler go build -o .tools/bin/grange ./cmd/grange

use_work_dir cluster
# The tests decide how many of them run at a time: see sideBySide.
# Word splitting is wanted in the form.
# shellcheck disable=SC2086
{
	go_test -tags cluster -count=1 -parallel 64 -timeout "$timeout" ./test/cluster \
		-cluster.grange "$PWD/.tools/bin/grange" $form "$@" 2>&1 || echo "$?" >"$work/failed"
} | tee "$work/output"

# The logs of the nodes are long: what was wrong stands once more at the end, where a reader of a failed run looks
# first.
if [ -e "$work/failed" ]; then
	echo "── what the tests said:"
	# A message that ends with a colon goes on in the lines below it.
	awk '/the ends of the logs/ { next }
		/^ *(--- FAIL|[a-z_]+_test\.go:[0-9]+:)/ { print; more = /:$/ ? 3 : 0; next }
		more-- > 0' "$work/output" | cut -c1-600 | tail -n 40
	exit "$(cat "$work/failed")"
fi
