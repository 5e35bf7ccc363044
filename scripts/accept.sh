#!/bin/sh
# Drives the built binary with clients and programs that nobody here wrote, from rclone and restic to Terraform and
# PostgreSQL's backups. Some are built from test/programs, which takes some minutes the first time.
#
#   scripts/accept.sh          the form of a few minutes, part of make test-system
#   scripts/accept.sh --full   every number as large as promised, for make accept
#
# The browser tests follow, unless --no-browser or further arguments are given.
# Further arguments go to go test, for example: scripts/accept.sh -run Restic -accept.seed 7
set -eu
cd "$(dirname "$0")/.."
. scripts/lib.sh

full=false
timeout=20m
if [ "${1:-}" = --full ]; then
	full=true
	timeout=90m
	shift
fi
# Whoever names tests wants those only.
browser=true
[ $# = 0 ] || browser=false
[ "${1:-}" != --no-browser ] || shift

scripts/test-deps --full="$full"
mkdir -p .tools/bin
with_fast_compiler go build -o .tools/bin/grange ./cmd/grange
if [ $full = true ]; then scripts/test-programs --full; else scripts/test-programs; fi

use_work_dir accept
# The tools of OpenLDAP meet the server in its own package, with people who are in memory only.
go_test -tags accept -count=1 ./internal/identity/ldap
go_test -tags accept -count=1 -parallel 8 -timeout "$timeout" ./test/accept \
	-accept.grange "$PWD/.tools/bin/grange" -accept.full="$full" "$@"
[ $browser = false ] || scripts/browser-test -timeout "$timeout" -console.full="$full"
