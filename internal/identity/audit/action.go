package audit

// Action says what was done. The values are stored and shown in the admin API, so they never change.
type Action string

// What is done about people, groups, credentials and keys.
const (
	PersonCreated          Action = "person created"
	PersonRenamed          Action = "person renamed"
	PersonSuspended        Action = "person suspended"
	PersonReinstated       Action = "person reinstated"
	PersonLeft             Action = "person left"
	PersonErased           Action = "person erased"
	PersonConfirmed        Action = "person confirmed"
	GrantsRevoked          Action = "grants revoked"
	GroupCreated           Action = "group created"
	GroupDeleted           Action = "group deleted"
	HandedOver             Action = "handed over"
	HandOverFailed         Action = "hand-over failed"
	GroupJoined            Action = "joined group"
	GroupLeft              Action = "left group"
	PasswordChanged        Action = "password changed"
	CredentialsReset       Action = "credentials reset"
	RecoveryCodeNew        Action = "new recovery code"
	CodesOn                Action = "codes switched on"
	CodesOff               Action = "codes switched off"
	PasskeyCreated         Action = "passkey created"
	PasskeyDeleted         Action = "passkey deleted"
	AppPasswordCreated     Action = "app password created"
	AppPasswordDeleted     Action = "app password deleted"
	MailAccessGranted      Action = "mail access granted"
	SSHKeyAdded            Action = "ssh key added"
	SSHKeyDeleted          Action = "ssh key deleted"
	KeyReopened            Action = "earlier key opened again"
	EscrowOpened           Action = "escrowed key opened"
	EscrowEnded            Action = "key escrow ended"
	PersonImported         Action = "person imported"
	GroupImported          Action = "group imported"
	PasswordHashesExported Action = "password hashes exported"
	SessionsEnded          Action = "logged out everywhere"
	InvitationCreated      Action = "invitation created"
	InvitationRevoked      Action = "invitation revoked"
	RequestApproved        Action = "request approved"
	RequestDismissed       Action = "request dismissed"
	RecoveryLink           Action = "recovery link created"
	ResetAddressChanged    Action = "reset address changed"
	EmailConfirmed         Action = "email confirmed"
	ProfileShared          Action = "directory consent given"
	ProfileWithdrawn       Action = "directory consent withdrawn"
	RecoveryKeyAllowed     Action = "recovery key allowed"
	RecoveryKeyRefused     Action = "recovery key refused"
	RecoveryKeyUsed        Action = "recovery key used"
	RecoveryKeySet         Action = "recovery key of the association set"
	RulesChanged           Action = "rules changed"
	ClientCreated          Action = "client created"
	ClientChanged          Action = "client changed"
	ClientDeleted          Action = "client deleted"
	AccessKeyCreated       Action = "access key created"
	AccessKeyChanged       Action = "access key changed"
	AccessKeyRotated       Action = "access key has a new secret"
	AccessKeyDeleted       Action = "access key deleted"
	BucketGranted          Action = "rights on bucket granted"
	BucketRevoked          Action = "rights on bucket revoked"
	UserCreated            Action = "user created"
	UserDeleted            Action = "user deleted"
	UserPolicySet          Action = "policy of user set"
	UserPolicyDeleted      Action = "policy of user deleted"
)

// What administrators do to the cluster.
const (
	MachineInvited       Action = "machine invited"
	MachineAccepted      Action = "machine accepted"
	MachineBlocked       Action = "machine blocked"
	MachineRenamed       Action = "machine renamed"
	MachineForgotten     Action = "machine forgotten"
	MachineGivenKeys     Action = "machine given keys"
	MachineRestarted     Action = "machine restarted"
	UpgradeResumed       Action = "upgrade resumed"
	SettingsChanged      Action = "cluster settings changed"
	LayoutStaged         Action = "layout staged"
	LayoutApplied        Action = "layout applied"
	LayoutReverted       Action = "layout reverted"
	BucketCreated        Action = "bucket created"
	BucketDeleted        Action = "bucket deleted"
	BucketLimited        Action = "bucket limited"
	BucketCopiesChosen   Action = "bucket copies chosen"
	BucketConfigured     Action = "bucket configured"
	BucketAliasesChanged Action = "bucket aliases changed"
	BucketImported       Action = "bucket imported"
	BucketRead           Action = "bucket read"
	RouteSet             Action = "route set"
	RouteRemoved         Action = "route removed"
	CertificateRenewed   Action = "certificate renewed"
	CertificateRevoked   Action = "certificate revoked"
	PostgresConfigured   Action = "postgres configured"
	PostgresRemoved      Action = "postgres removed"
	AlertTargetAdded     Action = "alert target added"
	AlertTargetRemoved   Action = "alert target removed"
	SecretRotated        Action = "secret rotated"
	AdminTokenCreated    Action = "admin token created"
	AdminTokenRevoked    Action = "admin token revoked"
	CharterSet           Action = "charter set"
	CharterAccepted      Action = "charter accepted"
	WorkerPaused         Action = "worker paused"
	WorkerResumed        Action = "worker resumed"
	TimeConfirmed        Action = "time confirmed"
	WorkerStarted        Action = "worker started"
)

// What is done about mail.
const (
	MailDomainAdded      Action = "mail domain added"
	MailDomainChanged    Action = "mail domain changed"
	MailDomainRemoved    Action = "mail domain removed"
	MailAddressAdded     Action = "mail address added"
	MailAddressChanged   Action = "mail address changed"
	MailAddressRemoved   Action = "mail address removed"
	MailTested           Action = "mail tested"
	MailImported         Action = "mail imported"
	MailExported         Action = "mail exported"
	MailLimitsSet        Action = "mail limits set"
	MailSenderAllowed    Action = "mail sender allowed"
	MailSenderDisallowed Action = "mail sender disallowed"
	SendingStopped       Action = "sending stopped"
	SendingResumed       Action = "sending resumed"
)

// What is done about sites.
const (
	SiteDomainAdded   Action = "site domain added"
	SiteDomainRemoved Action = "site domain removed"
)

// What is done about abuse reports. The detail names the kind of content and the block, and never a file or a URL.
const (
	ContentLookedUp  Action = "content looked up"
	ContentBlocked   Action = "content blocked"
	ContentUnblocked Action = "content unblocked"
)

// What is done about the programs of "grange run".
const (
	HandoverRequested Action = "program handover requested"
	ProgramStopped    Action = "program stopped"
	ProgramStarted    Action = "program started"
	LeaseRemoved      Action = "lease removed"

	SnapshotRequested         Action = "snapshot requested"
	SnapshotDeletionRequested Action = "snapshot deletion requested"
	RevertRequested           Action = "revert to snapshot requested"
)

// What is done about the applications of "grange app".
const (
	AppInstalled  Action = "application installed"
	AppUpgraded   Action = "application upgrade requested"
	AppRolledBack Action = "application rollback requested"
	AppRestored   Action = "application restore requested"
	AppRemoved    Action = "application removed"
	AppDeleted    Action = "application data deleted"
	AppLogRead    Action = "application log read"
)

// What is done about DNS.
const (
	DNSZoneAdded   Action = "dns zone added"
	DNSZoneChanged Action = "dns zone changed"
	DNSZoneRemoved Action = "dns zone removed"
)

// FilesImported is the action of a migration that makes a bucket for somebody's files.
const FilesImported Action = "files imported"

// What is done about access to files. The detail names the bucket, and never a file.
const (
	FilesShared          Action = "files shared"
	ShareRevoked         Action = "share revoked"
	ShareLeft            Action = "share left"
	GroupFolderAccessSet Action = "group folder access set"
)

// What is done about calendars and address books.
const (
	CollectionReadable  Action = "collection shared to read"
	CollectionWritable  Action = "collection shared to write"
	CollectionUnshared  Action = "collection unshared"
	CollectionImported  Action = "collection imported"
	CollectionExported  Action = "collection exported"
	CalendarPublished   Action = "calendar published"
	CalendarUnpublished Action = "calendar unpublished"
	CalendarLinked      Action = "calendar link created"
	CalendarLinkRevoked Action = "calendar link revoked"
)

// What is done about the association's own affairs.
const (
	AffairsChanged  Action = "affairs changed"
	AffairsExported Action = "affairs exported"
	OfficeGiven     Action = "office given"
	OfficeTaken     Action = "office taken"
	RegisterChanged Action = "register changed"
)

// BackupRestored is the action of a restore in the audit log.
const BackupRestored Action = "backup restored"

// How administrators reach members' data and secrets.
const (
	PersonExported   Action = "person exported"
	SecretKeyRead    Action = "secret key read"
	CalendarsListed  Action = "calendars listed"
	SettingsExported Action = "settings exported"
	SettingImported  Action = "setting imported"
	MailTraced       Action = "mail traced"
	ListRead         Action = "list messages read"
	BackupRequested  Action = "backup requested"
	BucketRestored   Action = "bucket restored"
	// Administered is any other change of a member's bucket, site or account. The detail names the admin operation.
	Administered Action = "administered"
)
