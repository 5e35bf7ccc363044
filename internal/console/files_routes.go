package console

import (
	"grange/internal/store/access"
)

// hasAccount is what it takes to ask for the pages of one's things. Whose a bucket is, and what may be done in it, is
// for package files to decide.
const hasAccount = access.ListAllMyBuckets

// transfer marks a form that brings contents. Its handler reads the body, for as long as that takes.
func (r *route) transfer() *route {
	r.streams = true
	return r
}

// thingsRoutes are about what members have. Paths of files stand in the query, where they can be any text.
var thingsRoutes = []*route{
	page("/files", hasAccount, showSpaces),
	form("/files", "", access.CreateBucket, createSpace),
	page("/files/{bucket}", hasAccount, owned(showPath)),
	form("/files/{bucket}", "folder", hasAccount, owned(makeFolder)),
	form("/files/{bucket}", "delete", hasAccount, owned(deleteChosen)),
	form("/files/{bucket}", "restore", hasAccount, owned(restoreVersion)),
	form("/files/{bucket}", "unlock", hasAccount, owned(breakLock)),
	form("/files/{bucket}", "send", hasAccount, owned(receiveForm)).transfer(),
	form("/files/{bucket}", "has", hasAccount, owned(tellStored)),
	form("/files/{bucket}", "put", hasAccount, owned(receiveFile)).transfer(),
	form("/files/{bucket}", "begin", hasAccount, owned(beginUpload)),
	form("/files/{bucket}", "part", hasAccount, owned(receivePart)).transfer(),
	form("/files/{bucket}", "complete", hasAccount, owned(completeUpload)),
	page("/files/{bucket}/download", hasAccount, owned(download)),
	page("/files/{bucket}/change", hasAccount, owned(showChange)),
	form("/files/{bucket}/change", "move", hasAccount, owned(movePath)),
	form("/files/{bucket}/change", "delete", hasAccount, owned(deletePath)),
	page("/files/{bucket}/trash", hasAccount, owned(showTrash)),
	form("/files/{bucket}/trash", "keep", hasAccount, owned(keepDeleted)),
	form("/files/{bucket}/trash", "undelete", hasAccount, owned(undelete)),
	form("/files/{bucket}/trash", "empty", hasAccount, owned(emptyTrash)),
	page("/files/{bucket}/links", hasAccount, owned(showLinks)),
	form("/files/{bucket}/links", "", hasAccount, owned(createLink)),
	form("/files/{bucket}/links", "revoke", hasAccount, owned(revokeLink)),

	page("/s/{code}", "", visited(showShared)).forAll(),
	form("/s/{code}", "", "", admitVisitor).forAll(),
	form("/s/{code}", "send", "", visited(receiveForm)).transfer().forAll(),
	form("/s/{code}", "has", "", visited(tellStored)).forAll(),
	form("/s/{code}", "put", "", visited(receiveFile)).transfer().forAll(),
	form("/s/{code}", "begin", "", visited(beginUpload)).forAll(),
	form("/s/{code}", "part", "", visited(receivePart)).transfer().forAll(),
	form("/s/{code}", "complete", "", visited(completeUpload)).forAll(),
	page("/s/{code}/download", "", visited(download)).forAll(),

	page("/sites", hasAccount, showSites),
	form("/sites", "", access.CreateBucket, createSite),
	page("/sites/{bucket}", hasAccount, ofSite(access.GetBucketWebsite, showSite)),
	form("/sites/{bucket}", "deploy", hasAccount, ofSite(access.PutObject, deploySite)).transfer(),
	form("/sites/{bucket}", "rollback", hasAccount, ofSite(access.PutObject, rollSiteBack)),
	form("/sites/{bucket}", "add-domain", hasAccount, ofSite(access.PutBucketWebsite, addDomain)),
	form("/sites/{bucket}", "remove-domain", hasAccount, ofSite(access.PutBucketWebsite, removeDomain)),
	form("/sites/{bucket}", "password", hasAccount, ofSite(access.PutBucketWebsite, setSitePassword)),
	form("/sites/{bucket}", "delete", hasAccount, ofSite(access.DeleteBucket, trashSite)),
	form("/sites/{bucket}", "undelete", hasAccount, ofSite(access.PutBucketWebsite, undeleteSite)),
	form("/sites/{bucket}", "freeze", access.AdminManageBuckets, ofSite(access.PutBucketWebsite, freezeSite)),

	page("/keys", access.PeopleReadPerson, showKeys("keys")),
	form("/keys", "delete", access.PeopleChangePerson, deleteKey),
	page("/keys/new", access.PeopleChangePerson, showKeys("new-key")).afterLogin(),
	form("/keys/new", "", access.PeopleChangePerson, createKey).afterLogin(),

	page("/devices", access.PeopleReadPerson, showDevices),
	form("/devices", "delete", access.PeopleChangePerson, deleteSSHKey),
	page("/devices/key", access.PeopleChangePerson, showNewSSHKey).afterLogin(),
	form("/devices/key", "", access.PeopleChangePerson, addSSHKey).afterLogin(),
}
