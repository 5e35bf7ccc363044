package kms

import (
	"encoding/xml"
	"strings"
)

const arnPrefix = "arn:aws:kms:::key/"

// ARN is how answers name a key. Region and account are left out, as in the ARNs of webhooks.
func ARN(name string) string { return arnPrefix + name }

// ParseID is the name of the key that a client means, who may say the name itself, alias/NAME, or an ARN of either,
// with any region and account, so that configurations written for AWS work with keys of the same names. What cannot be
// a name is returned too: there is no such key.
func ParseID(text string) (name string) {
	if f := strings.SplitN(text, ":", 6); len(f) == 6 && f[0] == "arn" && f[2] == "kms" {
		text = f[5]
		if name, ok := strings.CutPrefix(text, "key/"); ok {
			return name
		}
	}
	return strings.TrimPrefix(text, "alias/")
}

// Default is the key that a bucket's encryption document (S3: PutBucketEncryption) names for new objects; empty: none.
func Default(document []byte) (name string) {
	var d struct {
		Algorithm string `xml:"Rule>ApplyServerSideEncryptionByDefault>SSEAlgorithm"`
		Key       string `xml:"Rule>ApplyServerSideEncryptionByDefault>KMSMasterKeyID"`
	}
	if !strings.Contains(string(document), "KMSMasterKeyID") || xml.Unmarshal(document, &d) != nil {
		return ""
	}
	return ParseID(d.Key)
}
