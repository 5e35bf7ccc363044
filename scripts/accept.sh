#!/bin/sh
# Drives the built binary with clients and programs that nobody here wrote, from rclone and restic to Terraform and
# PostgreSQL's backups. Some are built from test/programs, which takes some minutes the first time.
#
#   scripts/accept.sh          the form of a few minutes, part of make test
#   scripts/accept.sh --full   every number as large as promised, for make accept
#
# Further arguments go to go test, for example: scripts/accept.sh -run Restic -accept.seed 7
set -eu
cd "$(dirname "$0")/.."

full=false
timeout=15m
if [ "${1:-}" = --full ]; then
	full=true
	timeout=90m
	shift
fi

scripts/test-deps --full="$full"
mkdir -p .tools/bin
export CGO_ENABLED=0
go build -o .tools/bin/grange ./cmd/grange
programs=$PWD/.tools/programs
mkdir -p "$programs"
go build -C test/programs -o "$programs/" ./rclone ./litestream
go build -C test/programs/s5cmd -o "$programs/" github.com/peak/s5cmd/v2
[ "$programs/registry.test" -nt test/programs/go.sum ] ||
	go test -C test/programs -c -o "$programs/registry.test" github.com/distribution/distribution/v3/registry/storage/driver/s3-aws
[ $full = false ] ||
	go test -C test/programs -c -o "$programs/" github.com/rclone/rclone/backend/sftp github.com/rclone/rclone/backend/webdav

# A run's servers and files live in one directory, so that nothing is left behind however the run ends.
work=$(mktemp -d "${TMPDIR:-/tmp}/grange-accept.XXXXXX")
trap 'rm -rf "$work"' EXIT
# The tools of OpenLDAP meet the server in its own package, with people who are in memory only.
TMPDIR=$work go test -tags accept -count=1 ./internal/api/ldap
TMPDIR=$work go test -tags accept -count=1 -parallel 8 -timeout "$timeout" ./test/accept \
	-accept.grange "$PWD/.tools/bin/grange" -accept.full="$full" "$@"
# Whoever names tests wants those only.
[ $# -gt 0 ] || TMPDIR=$work go test -tags accept -count=1 -timeout "$timeout" ./test/console -console.full="$full"
