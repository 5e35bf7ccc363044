package access

// need is what an action takes.
type need uint8

const (
	// unknown is the need of actions that are not in the table: nobody may do them.
	unknown need = iota
	anyone
	toKnowOneself // any key, whatever its policies say
	toLend        // any key itself, unless its policies deny it
	anyKey        // any key, that of a user if the user's policies allow it
	toCreateBuckets
	toRead
	toWrite
	toOwn
	website
	toHoldOffice  // to administer is not enough
	toBelong      // anybody who has logged in
	toBeThePerson // or to administer
	toLookAfter   // a group, or to administer
	toAdminister
)

// needs is the table of permissions.
var needs = map[Action]need{
	CreateBucket:     toCreateBuckets,
	ListAllMyBuckets: anyKey,

	ListBucket:                         toRead,
	ListBucketVersions:                 toRead,
	ListBucketMultipartUploads:         toRead,
	GetBucketLocation:                  toRead,
	DeleteBucket:                       toOwn,
	GetBucketAcl:                       toRead,
	PutBucketAcl:                       toOwn,
	GetBucketPolicy:                    toOwn,
	PutBucketPolicy:                    toOwn,
	DeleteBucketPolicy:                 toOwn,
	GetBucketPolicyStatus:              toOwn,
	GetBucketPublicAccessBlock:         toOwn,
	PutBucketPublicAccessBlock:         toOwn,
	GetBucketOwnershipControls:         toOwn,
	PutBucketOwnershipControls:         toOwn,
	GetBucketCORS:                      toOwn,
	PutBucketCORS:                      toOwn,
	GetBucketWebsite:                   toOwn,
	PutBucketWebsite:                   toOwn,
	DeleteBucketWebsite:                toOwn,
	GetBucketVersioning:                toRead,
	PutBucketVersioning:                toOwn,
	GetBucketObjectLockConfiguration:   toRead,
	PutBucketObjectLockConfiguration:   toOwn,
	GetLifecycleConfiguration:          toOwn,
	PutLifecycleConfiguration:          toOwn,
	GetBucketTagging:                   toOwn,
	PutBucketTagging:                   toOwn,
	GetEncryptionConfiguration:         toRead,
	PutEncryptionConfiguration:         toOwn,
	GetBucketNotification:              toOwn,
	PutBucketNotification:              toOwn,
	GetBucketLogging:                   toOwn,
	PutBucketLogging:                   toOwn,
	GetBucketRequestPayment:            toRead,
	PutBucketRequestPayment:            toOwn,
	GetReplicationConfiguration:        toOwn,
	PutReplicationConfiguration:        toOwn,
	GetAccelerateConfiguration:         toOwn,
	PutAccelerateConfiguration:         toOwn,
	GetAnalyticsConfiguration:          toOwn,
	PutAnalyticsConfiguration:          toOwn,
	GetIntelligentTieringConfiguration: toOwn,
	PutIntelligentTieringConfiguration: toOwn,
	GetInventoryConfiguration:          toOwn,
	PutInventoryConfiguration:          toOwn,
	GetMetricsConfiguration:            toOwn,
	PutMetricsConfiguration:            toOwn,

	GetObject:                        toRead,
	GetObjectVersion:                 toRead,
	GetObjectAttributes:              toRead,
	GetObjectVersionAttributes:       toRead,
	GetObjectTagging:                 toRead,
	GetObjectVersionTagging:          toRead,
	GetObjectAcl:                     toRead,
	GetObjectVersionAcl:              toRead,
	GetObjectRetention:               toRead,
	GetObjectLegalHold:               toRead,
	GetObjectTorrent:                 toRead,
	GetObjectVersionTorrent:          toRead,
	GetObjectVersionForReplication:   toRead,
	PutObject:                        toWrite,
	PutObjectTagging:                 toWrite,
	PutObjectVersionTagging:          toWrite,
	DeleteObject:                     toWrite,
	DeleteObjectVersion:              toWrite,
	DeleteObjectTagging:              toWrite,
	DeleteObjectVersionTagging:       toWrite,
	PutObjectAcl:                     toOwn,
	PutObjectVersionAcl:              toOwn,
	PutObjectRetention:               toOwn, // which can lock for ever, also what is uploaded with it
	PutObjectLegalHold:               toOwn,
	BypassGovernanceRetention:        toOwn,
	ObjectOwnerOverrideToBucketOwner: toOwn,
	RestoreObject:                    toWrite,
	ReplicateObject:                  toWrite,
	ReplicateDelete:                  toWrite,
	ReplicateTags:                    toWrite,
	AbortMultipartUpload:             toWrite,
	ListMultipartUploadParts:         toRead,

	K2VRead:  toRead,
	K2VList:  toRead,
	K2VWrite: toWrite,

	WebGetObject: website,

	GetCallerIdentity: toKnowOneself,
	GetSessionToken:   toLend,
	AssumeRole:        toLend,

	AdminReadHealth:     anyone,
	AdminReadMetrics:    toAdminister,
	AdminReadCluster:    toAdminister,
	AdminManageNodes:    toAdminister,
	AdminManageLayout:   toAdminister,
	AdminManageGroups:   toAdminister,
	AdminReadAccounts:   toAdminister,
	AdminManageAccounts: toAdminister,
	AdminReadKeys:       toAdminister,
	AdminReadSecrets:    toAdminister,
	AdminManageKeys:     toAdminister,
	AdminReadBuckets:    toAdminister,
	AdminManageBuckets:  toAdminister,
	AdminReadWorkers:    toAdminister,
	AdminManageWorkers:  toAdminister,
	AdminReadSettings:   toAdminister,
	AdminManageSettings: toAdminister,
	AdminManageBackups:  toAdminister,

	PeopleInvite:       toBelong,
	PeopleReadGroups:   toBelong,
	PeopleManageGroup:  toLookAfter,
	PeopleReadPerson:   toBeThePerson,
	PeopleChangePerson: toBeThePerson,
	PeopleManage:       toAdminister,

	AssociationReadRegister: toHoldOffice,
	AssociationKeepRegister: toHoldOffice,
	AssociationReadBooks:    toHoldOffice,
	AssociationKeepBooks:    toHoldOffice,
	AssociationPreside:      toHoldOffice,
}
