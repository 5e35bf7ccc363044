// Package policy reads, checks and evaluates policies (IAM: "JSON policy reference"). There are two kinds: the policy
// of a bucket, by which its owner says who else may do what with it (S3: "Bucket policies"), and identity policies,
// which stand with a user or a session and say what these may do anywhere. The language is the same, but that an
// identity policy names no principal.
//
// # Parts
//
// [Parse] and [ParseIdentity] read a document into a [Policy]. [Policy.Check] and [Policy.CheckIdentity] hold it
// against the rules for its kind, whose refusals have the words of AWS. [Policy.Evaluate] says what the policy has to
// say about one request: that it is denied, that it is allowed, or nothing. [Policy.Public] tells whether it lets in
// just anybody.
//
// # Promise
//
// What Evaluate says depends on its arguments alone. A statement speaks of a request only if all its elements match; a
// statement that cannot be understood is never taken for another: Parse refuses the document. Policies and everything
// in them are read-only after Parse and may be used concurrently. The work of one evaluation is bounded by the length
// of the document times that of the longest value compared.
//
// # Principals
//
// An account is named by its canonical id (64 hexadecimal digits) as {"CanonicalUser": id} or {"AWS": id}, or by
// arn:aws:iam::<id>:root. One user of an account is arn:aws:iam::<id>:user/<name>. "*" and {"AWS": "*"} are everybody,
// also those without a key. Services, federations and roles do not exist here: the first two are accepted and match
// nobody.
//
// # Where it differs from AWS
//
// A variable without a value makes its text match nothing; in an Allow statement, a negated condition or a NotResource
// with such a variable makes the whole statement silent, so that a variable that is missing never allows anything.
package policy
