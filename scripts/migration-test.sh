#!/bin/sh
# Moves an association from real slapd, Dovecot, Radicale and Garage into the built program, and out again. Needs root.
#
#   scripts/migration-test.sh                   a dozen people, part of make test-system
#   scripts/migration-test.sh -migration.full   300 people
#
# Further arguments go to go test, for example: scripts/migration-test.sh -run Garage -v
set -eu
cd "$(dirname "$0")/.."
. scripts/lib.sh

skip() { skip_suite grange/test/migration "$1"; }

# go test runs its program through this script, inside the namespaces. The servers have their paths compiled in, so
# their files are laid over /usr there.
if [ "${1:-}" = --inside ]; then
	shift
	ip link set lo up
	mount -t overlay overlay -o "lowerdir=$PWD/.tools/old-servers/usr:/usr" /usr
	cd test/migration
	exec "$@"
fi

[ "$(id -u)" = 0 ] || skip "they need root, for namespaces and for Dovecot"
if [ ! -f .tools/old-servers/complete ] || [ ! -x .tools/garage/bin/garage ]; then scripts/test-deps; fi
[ -x .tools/garage/bin/garage ] || skip "Garage comes from conda-forge, which needs micromamba"
mkdir -p .tools/bin
with_fast_compiler go build -o .tools/bin/grange ./cmd/grange

use_work_dir migration
chmod 755 "$work" # Dovecot gives up root
go_test -tags migration -count=1 -parallel 4 -timeout 60m \
	-exec "unshare --net --mount --pid --fork --kill-child --mount-proc $PWD/scripts/migration-test.sh --inside" \
	./test/migration -migration.grange "$PWD/.tools/bin/grange" -migration.garage "$PWD/.tools/garage/bin/garage" \
	-migration.servers "$PWD/.tools/old-servers" "$@"
