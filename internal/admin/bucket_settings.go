package admin

// Setting names a document of a bucket, as the query of S3's request for it does.
type Setting string

// The settings.
const (
	PolicySetting      Setting = "policy"
	PublicBlockSetting Setting = "publicAccessBlock"
	VersioningSetting  Setting = "versioning"
	LockSetting        Setting = "object-lock"
	LifecycleSetting   Setting = "lifecycle"
	CORSSetting        Setting = "cors"
	EventsSetting      Setting = "notification"
	WebsiteSetting     Setting = "website"
	TaggingSetting     Setting = "tagging"
	EncryptionSetting  Setting = "encryption"
)

// AllSettings are all that there are.
var AllSettings = append([]Setting{WebsiteSetting, TaggingSetting, EncryptionSetting}, Settings...)

// Settings are those that the console shows on a bucket's page.
var Settings = []Setting{
	PolicySetting, PublicBlockSetting, VersioningSetting, LockSetting, LifecycleSetting, CORSSetting, EventsSetting,
}

// BucketSetting is a document of a bucket.
type BucketSetting struct {
	// Document is as S3 has it: JSON for a policy, else XML. Empty: there is none, or is to be none.
	Document string `json:"document"`
	// Revision names the document that was read. A change that brings one is InUse if it finds another document. That
	// guards against a page that was open for long; of two changes in the same moment the later one holds, as in S3.
	Revision string `json:"revision,omitempty"`
}
