// Package sts gives temporary credentials, by the query API of AWS's Security Token Service, so that its clients work:
// GetCallerIdentity, GetSessionToken and AssumeRole.
//
// It answers on the same listener as S3: a POST of a form to the path / is for it, which is nothing in S3, and
// everything else goes on to [Options.Next]. Signatures are for the service "sts", so that no request for the one is
// good for the other.
//
// There are no roles. AssumeRole gives the caller's own rights, cut by the policy that it sends. A RoleArn of an
// account here must therefore be the caller's own name; one of elsewhere, such as AWS's clients insist on, says nothing
// here and is taken as that.
//
// Source: AWS Security Token Service API reference, version 2011-06-15.
package sts
