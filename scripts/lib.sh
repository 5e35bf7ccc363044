# shellcheck shell=sh
# Settings and functions that the scripts share. Source it from the root of the repository.

# .tools/go exists where the machine has no Go that is new enough. Debian keeps sbin off the path of ordinary users.
export PATH="$PWD/.tools/go/bin:$PATH:/usr/sbin:/sbin"
# All builds have the flags of a release, so that they share what is compiled. The linker would drop the debug
# information, which takes a sixth of the compiler's time.
export CGO_ENABLED=0
build_flags="-trimpath -gcflags=all=-dwarf=false"
case "${GOFLAGS:-}" in
*"$build_flags"*) ;;
*) GOFLAGS="$(go env GOFLAGS 2>/dev/null || true) $build_flags" && export GOFLAGS ;;
esac

say() { echo "$(basename "$0"): $*"; }

die() {
	say "$@" >&2
	exit 1
}

# as_root runs a command as root. sudo may ask for a password if there is a terminal.
as_root() {
	if [ "$(id -u)" = 0 ]; then
		"$@"
	elif command -v sudo >/dev/null && { sudo -n true 2>/dev/null || sudo -v; }; then
		sudo --preserve-env=http_proxy,https_proxy,no_proxy "$@"
	else
		die "this needs root or sudo: $*"
	fi
}

# apt_update refreshes the package lists, once in a run.
apt_update() {
	[ -z "${apt_updated:-}" ] || return 0
	as_root apt-get -qq update
	apt_updated=yes
}

# apt_has tells whether this release of Debian has a package.
apt_has() { apt-cache policy "$1" 2>/dev/null | LC_ALL=C grep -qE '^ +(\*\*\* )?[0-9][^ ]* -?[0-9]+$'; }

# apt_install installs packages on the machine. It is for clients and libraries; a server is unpacked instead.
apt_install() {
	command -v apt-get >/dev/null || die "install these Debian packages or their equivalents, then run this again: $*"
	say "installing $*"
	apt_update
	as_root env DEBIAN_FRONTEND=noninteractive apt-get -qq install -y --no-install-recommends "$@" >/dev/null
}

# apt_unpack DIRECTORY PATTERN PACKAGE... extracts packages without installing them, so that no service starts. Of the
# dependencies that the machine lacks it adds those whose names match PATTERN: the names of libraries differ from one
# release of Debian to the next.
apt_unpack() {
	unpack_dir=$1 unpack_pattern=$2
	shift 2
	command -v apt-get >/dev/null || die "apt-get is needed to download $*"
	say "unpacking $* into $unpack_dir"
	apt_update
	rm -rf "$unpack_dir"
	mkdir -p "$unpack_dir"
	(
		cd "$unpack_dir" || exit
		plan=$(LC_ALL=C apt-get -s install --no-install-recommends "$@")
		dependencies=$(echo "$plan" | awk -v wanted="$unpack_pattern" '$1 == "Inst" && $2 ~ wanted { print $2 }')
		# shellcheck disable=SC2086 # one argument for each package
		apt-get -qq -o APT::Sandbox::User=root download "$@" $dependencies
		for package in ./*.deb; do dpkg-deb -x "$package" .; done
		rm ./*.deb
	)
	touch "$unpack_dir/complete"
}

# with_fast_compiler runs a command with less garbage collection, which saves a fifth of the compiler's time.
with_fast_compiler() (
	export GOGC=400 GOMEMLIMIT=1500MiB
	"$@"
)

# use_work_dir NAME [PARENT] makes the directory $work, points TMPDIR at it, and removes it however the script ends.
use_work_dir() {
	work=$(mktemp -d "${2:-${TMPDIR:-/tmp}}/grange-$1.XXXXXX")
	export TMPDIR="$work"
	trap 'rm -rf "$work"' EXIT
	trap 'exit 130' HUP INT TERM # dash runs no EXIT trap when a signal kills it
}

# skip_suite PACKAGE REASON ends a script whose tests this machine cannot run, and tells the summary of scripts/test.
skip_suite() {
	say "skipping $1: $2"
	[ -z "${TEST_RECORD:-}" ] || echo "$1: $2" >>"$TEST_RECORD/skips"
	exit 0
}

# go_test is "go test" with a short report and a record of the results; see test/gotest. Some tests measure memory, so
# only the compiler and the linker get the settings of with_fast_compiler.
go_test() {
	CGO_ENABLED=0 GOFLAGS="$build_flags -buildvcs=false" go build -o .tools/bin/gotest ./test/gotest
	.tools/bin/gotest -vet=off -toolexec "env GOGC=400 GOMEMLIMIT=1500MiB" "$@"
}
