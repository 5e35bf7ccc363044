//go:build conform

// Package conform drives the built program through the SDK that most Go programs use, aws-sdk-go-v2, and holds each
// answer against what AWS documents: hundreds of named behaviours, each one a subtest.
//
// Every behaviour runs twice: against one node, and against three nodes in three zones, whose requests go to the nodes
// by turns, so that what one request wrote is seen by the next through another node. The servers are processes of the
// built binary on loopback addresses; nothing needs root. Each behaviour has a bucket of its own, so all run side by
// side.
//
// A test is named for an operation of S3, or for a matter that all of them share, and its cases are sentences:
// docs/reference/s3-coverage.md is made of these names by package gen, which tells when the page is not current. Start
// it with scripts/conform.sh.
package conform
