package s3

import (
	"bytes"
	"encoding/xml"
	"net/http"
	"strings"

	"grange/internal/store"
	"grange/internal/store/kms"
)

// getBucketEncryption answers what new objects are encrypted with: what was set, or with the cluster's key where there
// is one, as on AWS.
func getBucketEncryption(c *call) error {
	if text, ok := c.bucket.Config[store.EncryptionDocument]; ok {
		return c.sendStored(text)
	}
	if !c.store.Encrypts() {
		return fail(ServerSideEncryptionConfigNotFound)
	}
	return c.sendStored(encryptionText("", false))
}

// encryptionRequest is the document of PutBucketEncryption.
type encryptionRequest struct {
	XMLName xml.Name `xml:"ServerSideEncryptionConfiguration"`
	Rules   []struct {
		Default *struct {
			Algorithm string `xml:"SSEAlgorithm"`
			KMSKey    string `xml:"KMSMasterKeyID"`
		} `xml:"ApplyServerSideEncryptionByDefault"`
		BucketKey string   `xml:"BucketKeyEnabled"`
		Blocked   []string `xml:"BlockedEncryptionTypes>EncryptionType"`
	} `xml:"Rule"`
}

func putBucketEncryption(c *call) error {
	var request encryptionRequest
	if _, err := c.requireXML(xmlBodyMax, &request); err != nil {
		return err
	}
	if len(request.Rules) != 1 || request.Rules[0].Default == nil {
		return fail(MalformedXML)
	}
	rule := request.Rules[0]
	for _, blocked := range rule.Blocked {
		if blocked != "NONE" {
			return failf(NotImplemented, "To block types of encryption is not available.").with("EncryptionType", blocked)
		}
	}
	bucketKey, ok := map[string]bool{"": false, "false": false, "true": true}[strings.ToLower(rule.BucketKey)]
	switch algorithm := rule.Default.Algorithm; {
	case algorithm == awsKMS+":dsse":
		return failf(NotImplemented, "%s", messageTwoLayers)
	case algorithm != aes256 && algorithm != awsKMS || !ok:
		return fail(MalformedXML)
	case algorithm == awsKMS && rule.Default.KMSKey == "":
		return store.ErrNoKeyNamed
	case algorithm == awsKMS:
		if err := c.store.CanUse(kms.ParseID(rule.Default.KMSKey), c.bucket.Account); err != nil {
			return err
		}
	case rule.Default.KMSKey != "":
		return failf(InvalidArgument,
			"a KMSMasterKeyID is not applicable if the default sse algorithm is not aws:kms or aws:kms:dsse").
			with("ArgumentName", "ApplyServerSideEncryptionByDefault")
	case !c.store.Encrypts():
		return store.ErrNoClusterKey
	}
	return c.setDocument(store.EncryptionDocument, encryptionText(rule.Default.KMSKey, bucketKey), http.StatusOK)
}

func deleteBucketEncryption(c *call) error {
	return c.setDocument(store.EncryptionDocument, nil, http.StatusNoContent)
}

// encryptionText is the document as it is stored, and given back, with the key by name as it was set. The bucket key,
// which saves requests to a KMS, is kept and changes nothing.
func encryptionText(key string, bucketKey bool) []byte {
	const root = "ServerSideEncryptionConfiguration"
	d := newDocument(root)
	defer d.free()
	d.open("Rule")
	d.open("ApplyServerSideEncryptionByDefault")
	if key == "" {
		d.text("SSEAlgorithm", aes256)
	} else {
		d.text("SSEAlgorithm", awsKMS)
		d.text("KMSMasterKeyID", key)
	}
	d.close("ApplyServerSideEncryptionByDefault")
	d.bool("BucketKeyEnabled", bucketKey)
	d.close("Rule")
	d.close(root)
	return bytes.Clone(d.b)
}
