package policy

import (
	"slices"
	"strings"
)

// Level is what an action is about.
type Level uint8

const (
	// OnAccount: no bucket that is there already; no bucket's policy can speak of it.
	OnAccount Level = iota
	// OnBucket: the bucket itself.
	OnBucket
	// OnObject: an object in it.
	OnObject
)

// Vocabulary are the actions that exist, by lower-case name ("s3:getobject").
type Vocabulary map[string]Level

// Check holds the policy against what a policy of the bucket may say: actions that exist, resources of this bucket to
// which they apply, and conditions that can be asked of them. The error is an *Error in the words of AWS.
func (p *Policy) Check(bucket string, v Vocabulary) error {
	for i := range p.statements {
		if err := p.statements[i].check(bucket, v); err != nil {
			return err
		}
	}
	return nil
}

func (s *statement) check(bucket string, v Vocabulary) error {
	named := make([][]string, len(s.actions.texts)) // the actions that each text names
	for i, text := range s.actions.texts {
		named[i] = v.named(text, s.actions.patterns[i])
		if len(named[i]) == 0 {
			return malformed(msgAction)
		}
	}
	reached := make(map[Level]bool)
	for _, text := range s.resources.texts {
		if !reach(text, bucket, reached) {
			return malformed(msgResource)
		}
	}
	if !s.actions.negated && !s.resources.negated {
		for i := range named {
			named[i] = slices.DeleteFunc(named[i], func(action string) bool { return !reached[v[action]] })
			if len(named[i]) == 0 {
				return malformed(msgMismatch)
			}
		}
	}
	for i := range s.conditions {
		if err := s.conditions[i].check(named, s.actions.negated); err != nil {
			return err
		}
	}
	return nil
}

func (v Vocabulary) named(text string, p pattern) (actions []string) {
	if text != "*" && !strings.HasPrefix(text, "s3:") {
		return nil
	}
	for action := range v {
		if p.match(action) {
			actions = append(actions, action)
		}
	}
	return actions
}

// reach notes whether the resource is the bucket, or objects in it; false if it is neither.
func reach(text, bucket string, reached map[Level]bool) bool {
	if text == "*" {
		reached[OnBucket], reached[OnObject] = true, true
		return true
	}
	rest, ok := strings.CutPrefix(text, resourcePrefix+bucket)
	switch {
	case !ok:
		return false
	case rest == "":
		reached[OnBucket] = true
		return true
	case rest[0] == '/' && len(rest) > 1, rest[0] == '?':
		reached[OnObject] = true
		return true
	case rest[0] == '*':
		reached[OnBucket] = reached[OnBucket] || strings.Trim(rest, "*") == ""
		reached[OnObject] = true
		return true
	default: // another bucket, whose name begins alike
		return false
	}
}

// check holds the key of a condition against the actions that its statement names.
func (c *condition) check(named [][]string, negated bool) error {
	name, _, tagged := strings.Cut(c.key, "/")
	actions, known := conditionKeys[name]
	if !known || tagged != taggedKeys[name] {
		return malformed(msgKey)
	}
	if actions == nil || negated {
		return nil
	}
	for _, n := range named {
		if !slices.ContainsFunc(n, func(action string) bool { return slices.Contains(actions, action) }) {
			return malformed(msgKeyAction)
		}
	}
	return nil
}

// taggedKeys are the condition keys behind which the key of a tag stands.
var taggedKeys = map[string]bool{
	"aws:principaltag": true, "aws:requesttag": true, "aws:resourcetag": true,
	"s3:existingobjecttag": true, "s3:requestobjecttag": true, "s3:buckettag": true,
}

// Actions to which condition keys belong.
var (
	listActions  = []string{"s3:listbucket", "s3:listbucketversions", "s3:listbucketmultipartuploads"}
	writeActions = []string{"s3:putobject", "s3:replicateobject"}
	grantActions = []string{
		"s3:createbucket", "s3:putbucketacl", "s3:putobject", "s3:putobjectacl",
		"s3:putobjectversionacl",
	}
	tagActions  = []string{"s3:putobject", "s3:putobjecttagging", "s3:putobjectversiontagging", "s3:replicatetags"}
	lockActions = []string{
		"s3:putobject", "s3:putobjectretention", "s3:putobjectlegalhold",
		"s3:bypassgovernanceretention", "s3:replicateobject",
	}
	ifActions     = []string{"s3:putobject", "s3:deleteobject", "s3:deleteobjectversion"}
	existingTags  = append([]string{"s3:getobjectattributes", "s3:getobjectversionattributes"}, TaggedActions...)
	versionNumber = []string{
		"s3:getobjectversion", "s3:getobjectversionattributes", "s3:getobjectversiontagging", "s3:getobjectversionacl",
		"s3:getobjectversiontorrent", "s3:putobjectversiontagging", "s3:putobjectversionacl", "s3:deleteobjectversion",
		"s3:deleteobjectversiontagging", "s3:putobject", "s3:getobjectretention", "s3:putobjectretention",
		"s3:getobjectlegalhold",
		"s3:putobjectlegalhold",
	}
)

// TaggedActions are the actions, in lower case, that are asked with the tags of the object that they are about
// (s3:ExistingObjectTag/<key>).
var TaggedActions = []string{
	"s3:getobject", "s3:getobjectversion", "s3:getobjectacl", "s3:getobjectversionacl", "s3:getobjecttagging",
	"s3:getobjectversiontagging",
	"s3:putobjectacl", "s3:putobjectversionacl", "s3:putobjecttagging", "s3:putobjectversiontagging",
	"s3:deleteobjecttagging",
	"s3:deleteobjectversiontagging",
}

// conditionKeys are the keys that a condition may name, with the actions to which each belongs; nil: to all. (Service
// Authorization Reference: "Condition keys for Amazon S3"; IAM: "AWS global condition context keys".) Some have a value
// on AWS only: what asks for them finds none.
var conditionKeys = map[string][]string{
	"aws:calledvia":                                  nil,
	"aws:calledviafirst":                             nil,
	"aws:calledvialast":                              nil,
	"aws:currenttime":                                nil,
	"aws:ec2instancesourceprivateipv4":               nil,
	"aws:ec2instancesourcevpc":                       nil,
	"aws:epochtime":                                  nil,
	"aws:federatedprovider":                          nil,
	"aws:multifactorauthage":                         nil,
	"aws:multifactorauthpresent":                     nil,
	"aws:principalaccount":                           nil,
	"aws:principalarn":                               nil,
	"aws:principalisawsservice":                      nil,
	"aws:principalorgid":                             nil,
	"aws:principalorgpaths":                          nil,
	"aws:principalservicename":                       nil,
	"aws:principalservicenameslist":                  nil,
	"aws:principaltag":                               nil,
	"aws:principaltype":                              nil,
	"aws:referer":                                    nil,
	"aws:requestedregion":                            nil,
	"aws:requesttag":                                 nil,
	"aws:resourceaccount":                            nil,
	"aws:resourceorgid":                              nil,
	"aws:resourceorgpaths":                           nil,
	"aws:resourcetag":                                nil,
	"aws:securetransport":                            nil,
	"aws:sourceaccount":                              nil,
	"aws:sourcearn":                                  nil,
	"aws:sourceidentity":                             nil,
	"aws:sourceip":                                   nil,
	"aws:sourceorgid":                                nil,
	"aws:sourceorgpaths":                             nil,
	"aws:sourceowner":                                nil,
	"aws:sourcevpc":                                  nil,
	"aws:sourcevpce":                                 nil,
	"aws:sourcevpcarn":                               nil,
	"aws:tagkeys":                                    nil,
	"aws:tokenissuetime":                             nil,
	"aws:useragent":                                  nil,
	"aws:userid":                                     nil,
	"aws:username":                                   nil,
	"aws:viaawsservice":                              nil,
	"aws:vpceaccount":                                nil,
	"aws:vpceorgid":                                  nil,
	"aws:vpceorgpaths":                               nil,
	"aws:vpcsourceip":                                nil,
	"s3:accesspointnetworkorigin":                    nil,
	"s3:accesspointtag":                              nil,
	"s3:authtype":                                    nil,
	"s3:buckettag":                                   nil,
	"s3:dataaccesspointaccount":                      nil,
	"s3:dataaccesspointarn":                          nil,
	"s3:resourceaccount":                             nil,
	"s3:signatureage":                                nil,
	"s3:signatureversion":                            nil,
	"s3:tlsversion":                                  nil,
	"s3:x-amz-content-sha256":                        nil,
	"s3:prefix":                                      listActions,
	"s3:delimiter":                                   listActions,
	"s3:max-keys":                                    listActions,
	"s3:versionid":                                   versionNumber,
	"s3:existingobjecttag":                           existingTags,
	"s3:requestobjecttag":                            tagActions,
	"s3:requestobjecttagkeys":                        tagActions,
	"s3:x-amz-acl":                                   grantActions,
	"s3:x-amz-grant-full-control":                    grantActions,
	"s3:x-amz-grant-read":                            grantActions,
	"s3:x-amz-grant-read-acp":                        grantActions,
	"s3:x-amz-grant-write":                           grantActions,
	"s3:x-amz-grant-write-acp":                       grantActions,
	"s3:x-amz-copy-source":                           writeActions,
	"s3:x-amz-metadata-directive":                    writeActions,
	"s3:x-amz-server-side-encryption":                writeActions,
	"s3:x-amz-server-side-encryption-aws-kms-key-id": writeActions,
	"s3:x-amz-server-side-encryption-customer-algorithm": writeActions,
	"s3:x-amz-storage-class":                             writeActions,
	"s3:x-amz-website-redirect-location":                 writeActions,
	"s3:objectcreationoperation":                         writeActions,
	"s3:object-lock-mode":                                lockActions,
	"s3:object-lock-retain-until-date":                   lockActions,
	"s3:object-lock-legal-hold":                          lockActions,
	"s3:object-lock-remaining-retention-days":            lockActions,
	"s3:if-match":                                        ifActions,
	"s3:if-none-match":                                   ifActions,
	"s3:locationconstraint":                              {"s3:createbucket"},
	"s3:x-amz-object-ownership":                          {"s3:createbucket", "s3:putbucketownershipcontrols"},
}
