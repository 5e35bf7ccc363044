#!/bin/sh
# Puts the aged association through restores, recoveries and departures.
#
#   scripts/aged-test.sh --loopback                       each event once; needs only Go; part of make test
#   scripts/aged-test.sh                                  also the earlier release, ACME, DNS, outgoing mail and sync
#                                                         clients, in a network namespace; needs root or user namespaces
#   scripts/aged-test.sh -aged.seed 7 -aged.rounds 10     other events, and more
#
# Further arguments go to go test, for example: scripts/aged-test.sh -run Attached -v
set -eu
cd "$(dirname "$0")/.."
. scripts/lib.sh

# go test runs its program through this script, inside the namespaces.
if [ "${1:-}" = --inside ]; then
	shift
	ip link set lo up
	for file in hosts resolv.conf; do mount --bind "test/aged/testdata/$file" "/etc/$file"; done
	exec "$@"
fi

with_fast_compiler go build -o .tools/bin/grange ./cmd/grange
use_work_dir aged

if [ "${1:-}" = --loopback ]; then
	shift
	go_test -tags aged -count=1 -timeout 120m ./test/aged -aged.loopback -aged.grange "$PWD/.tools/bin/grange" "$@"
	exit
fi

isolate="unshare --net --mount --pid --fork --kill-child --mount-proc"
[ "$(id -u)" = 0 ] || isolate="$isolate --map-root-user"
$isolate true 2>/dev/null || skip_suite grange/test/aged "this user cannot make namespaces"
if [ ! -x .tools/programs/pebble ] || [ ! -x .tools/calendars/bin/vdirsyncer ]; then scripts/test-deps; fi
earlier=$(scripts/previous-release 4d254afd)

go_test -tags aged -count=1 -parallel 4 -timeout 120m -exec "$isolate $PWD/scripts/aged-test.sh --inside" \
	./test/aged -aged.grange "$PWD/.tools/bin/grange" -aged.earlier "$earlier" \
	-aged.pebble "$PWD/.tools/programs/pebble" -aged.vdirsyncer "$PWD/.tools/calendars/bin/vdirsyncer" "$@"
