#!/bin/sh
# Measures Grange and its peers by turns, with everything durable, and prints the ratios: MinIO for S3, Dovecot for
# mail, notmuch for search. Then it measures what three idle nodes cost. It needs root and a quiet machine, and takes
# about six minutes.
#
# Further arguments go to the test program, for example: scripts/compare.sh -test.run Dovecot
set -eu
cd "$(dirname "$0")/.."
. scripts/lib.sh

[ "$(id -u)" = 0 ] || die "this needs root, for namespaces and for Dovecot"
[ -f .tools/dovecot/complete ] || apt_unpack .tools/dovecot '^lib' dovecot-core dovecot-imapd dovecot-lmtpd
[ -f .tools/notmuch/complete ] || apt_unpack .tools/notmuch '^lib' notmuch
if [ ! -x .tools/minio/bin/minio ] && command -v micromamba >/dev/null; then
	say "installing conda-forge's MinIO into .tools/minio"
	micromamba create -y -q -p "$PWD/.tools/minio" -c conda-forge minio-server >/dev/null || say "micromamba failed" >&2
fi
mkdir -p .tools/bin
with_fast_compiler go build -o .tools/bin/grange ./cmd/grange
go test -c -tags accept,compare -o .tools/bin/compare.test ./test/accept

work=$(mktemp -d "${TMPDIR:-/tmp}/grange-compare.XXXXXX")
trap 'rm -rf "$work"' EXIT
chmod 755 "$work" # Dovecot gives up root

# The servers see loopback only. Dovecot has its paths compiled in, so its files are laid over /usr, for this run alone.
# shellcheck disable=SC2016 # expanded by the inner shell
TMPDIR=$work unshare --net --mount sh -ec '
	ip link set lo up
	mount -t overlay overlay -o "lowerdir=$PWD/.tools/dovecot/usr:/usr" /usr
	tools=$PWD/.tools
	cd test/accept
	exec "$tools/bin/compare.test" -accept.grange "$tools/bin/grange" -compare.minio "$tools/minio/bin/minio" \
		-compare.notmuch "$tools/notmuch" -test.timeout 90m -test.run ^TestCompare "$@"' sh "$@"
