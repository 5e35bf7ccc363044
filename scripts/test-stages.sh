# shellcheck shell=sh
# The stages of scripts/test, and the suite that each belongs to. docs/develop/testing.md describes them.

# shellcheck disable=SC2034 # scripts/test reads these
{
	plain_stages="unit conform aged-short"
	system_stages="deps cluster browser compile release sim unit-system race accept migration aged"
	long_stages="aged-long cluster-long accept-long browser-long migration-long systemd race-long sim-long fuzz soak"
}

stage_function() { echo "stage_$1" | tr - _; }

# with_race runs a go command with the race detector. Password hashes and compressors only compute, and would be ten
# times slower with it, so they are compiled without.
with_race() (
	for package in golang.org/x/crypto/argon2 golang.org/x/crypto/blake2b golang.org/x/crypto/blowfish \
		golang.org/x/crypto/scrypt github.com/zeebo/blake3/... github.com/klauspost/compress/... compress/flate; do
		GOFLAGS="$GOFLAGS -gcflags=$package=-race=false"
	done
	export CGO_ENABLED=1 GORACE=atexit_sleep_ms=0
	"$@"
)

# concurrent_packages lists the packages that have tests, and whose own code has locks, atomics or groups of goroutines.
# It leaves out those that put the whole program together, which would have to be compiled a second time. The stage
# race-long covers all.
concurrent_packages() {
	go list -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}} {{.Imports}}{{end}}' ./... |
		awk '/[[ ](sync|sync\/atomic|golang.org\/x\/sync\/[a-z]+)[] ]/ { print $1 }' |
		grep -vE '^grange/(test|internal/(node$|cli|console|admin|migrate))'
}

# system_packages lists the packages with unit tests that need root or an installed program.
system_packages() {
	go list -test -f '{{.ImportPath}} {{.Deps}}' ./... |
		awk '$1 ~ /\.test$/ && /[[ ]grange\/internal\/lib\/systemtest[] ]/ { sub(/\.test$/, "", $1); print $1 }' |
		grep -vx grange/internal/cluster/sim # it has a stage of its own
}

# make test

# Most tests wait, so more packages and tests run side by side than there are processors.
# The slowest package starts first.
stage_unit() {
	TEST_UNPRIVILEGED=true go_test -p 3 -timeout 20m ./internal/node ./...
}
stage_conform() { scripts/conform.sh; }
stage_aged_short() { scripts/aged-test.sh --loopback; }

# make test-system

stage_deps() {
	scripts/test-deps
	with_fast_compiler go build -o .tools/bin/grange ./cmd/grange
}
stage_cluster() { scripts/cluster-test.sh; }
stage_browser() { scripts/browser-test; }
# Fills the build cache for the later stages.
stage_compile() {
	# shellcheck disable=SC2046 # one argument for each package
	with_fast_compiler with_race go list -race -export -deps -test $(concurrent_packages) >/dev/null
	with_fast_compiler scripts/test-programs
}
stage_release() { scripts/release-test; }
# The stage unit runs the first quarter of the seeds.
stage_sim() { go_test -timeout 60m ./internal/cluster/sim -run 'SurviveStorms/.*/^[234]$'; }
stage_unit_system() {
	scripts/test-deps
	packages=$(system_packages)
	# shellcheck disable=SC2086 # one argument for each package
	go_test -count=1 -p 3 -timeout 20m $packages
}
stage_race() {
	packages=$(concurrent_packages)
	# shellcheck disable=SC2086 # one argument for each package
	with_race go_test -p 3 -timeout 20m -race -short $packages
}
stage_accept() { scripts/accept.sh --no-browser; }
stage_migration() { scripts/migration-test.sh; }
stage_aged() { scripts/aged-test.sh; }

# make test-long

stage_aged_long() { scripts/aged-test.sh -run ChangesHands -aged.rounds 10 -aged.seed "${SEED:-$(date +%s)}"; }
stage_cluster_long() { scripts/cluster-test.sh --full; }
stage_accept_long() { scripts/accept.sh --full --no-browser; }
stage_browser_long() { scripts/browser-test -timeout 90m -console.full; }
stage_migration_long() { scripts/migration-test.sh -run WholeAssociation -migration.full; }
stage_systemd() {
	scripts/test-deps
	with_fast_compiler go build -o .tools/bin/grange ./cmd/grange
	scripts/systemd-test .tools/bin/grange
}
# Go's test cache resumes this stage by package. Names of tests recur between packages. The simulator steps a whole
# cluster in one goroutine, so its worlds would show the race detector nothing in an hour. The tests of node have
# deadlines, and run alone.
stage_race_long() {
	scripts/test-deps
	packages=$(go list ./... | grep -vx -e grange/internal/cluster/sim -e grange/internal/node)
	export TEST_RESUME=""
	with_race go_test -timeout 90m -race ./internal/node
	with_race go_test -timeout 90m -race -short ./internal/cluster/sim
	# shellcheck disable=SC2086 # one argument for each package
	with_race go_test -timeout 90m -race $packages
}
stage_sim_long() { go_test -count=1 -timeout 90m ./internal/cluster/sim -run Survive -from "${SEED:-$(date +%s)}"; }
stage_fuzz() { tools/fuzz.sh "${FUZZTIME:-20s}"; }
stage_soak() {
	scripts/cluster-test.sh --soak "${SOAK:-30m}"
	tools/soak.sh .tools/bin/grange "${DURATION:-10m}"
}
