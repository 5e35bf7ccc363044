// Package aged builds an association that has a past: three nodes of the built program, a sample of every declared kind
// of data, and things that were deleted, renamed and made again, partly by an earlier release.
//
// [New] builds it. Each [Event] changes the cluster and a small model alike, and [Association.Check] compares the two
// through the protocols that members and visitors use. Run the tests with scripts/aged-test.sh, which provides the
// programs. [Confine] describes its two forms.
package aged
