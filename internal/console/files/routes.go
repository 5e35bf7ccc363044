package files

import (
	"grange/internal/console/shell"
	"grange/internal/store/access"
)

// hasAccount is what it takes to ask for the pages of one's things. Whose a bucket is, and what may be done in it, is
// for package files to decide.
const hasAccount = access.ListAllMyBuckets

// routes are about a member's files and access keys. Paths of files stand in the query, where they can be any text.
var routes = shell.OwnData([]*route{
	shell.Page("/files", hasAccount, showStart),
	shell.Form("/files", "", access.CreateBucket, createTopFolder),
	shell.Page("/search", hasAccount, showSearch),
	shell.Page("/files/{bucket}", hasAccount, owned(showPath)),
	shell.Form("/files/{bucket}", "folder", hasAccount, owned(makeFolder)),
	shell.Form("/files/{bucket}", "delete", hasAccount, owned(deleteChosen)).WithFormLimit(maxSelectionBytes),
	shell.Form("/files/{bucket}", "restore", hasAccount, owned(restoreVersion)),
	shell.Form("/files/{bucket}", "unlock", hasAccount, owned(breakLock)),
	shell.Form("/files/{bucket}", "send", hasAccount, owned(receiveForm)).Streaming(),
	shell.Form("/files/{bucket}", "has", hasAccount, owned(tellStored)),
	shell.Form("/files/{bucket}", "put", hasAccount, owned(receiveFile)).Streaming(),
	shell.Form("/files/{bucket}", "begin", hasAccount, owned(beginUpload)),
	shell.Form("/files/{bucket}", "part", hasAccount, owned(receivePart)).Streaming(),
	shell.Form("/files/{bucket}", "complete", hasAccount, owned(completeUpload)),
	shell.Page("/files/{bucket}/download", hasAccount, owned(download)),
	shell.Page("/files/{bucket}/change", hasAccount, owned(showChange)),
	shell.Form("/files/{bucket}/change", "move", hasAccount, owned(movePath)),
	shell.Form("/files/{bucket}/change", "delete", hasAccount, owned(deletePath)),
	shell.Page("/files/{bucket}/trash", hasAccount, owned(showTrash)),
	shell.Form("/files/{bucket}/trash", "keep", hasAccount, owned(keepDeleted)),
	shell.Form("/files/{bucket}/trash", "undelete", hasAccount, owned(undelete)),
	shell.Form("/files/{bucket}/trash", "empty", hasAccount, owned(emptyTrash)),
	shell.Page("/files/{bucket}/links", hasAccount, owned(showSharing)),
	shell.Form("/files/{bucket}/links", "", hasAccount, owned(createLink)),
	shell.Form("/files/{bucket}/links", "revoke", hasAccount, owned(revokeLink)),

	shell.Page("/s/{code}", "", visited(showShared)).ForAll(),
	shell.Form("/s/{code}", "", "", admitVisitor).ForAll(),
	shell.Form("/s/{code}", "send", "", visited(receiveForm)).Streaming().ForAll(),
	shell.Form("/s/{code}", "has", "", visited(tellStored)).ForAll(),
	shell.Form("/s/{code}", "put", "", visited(receiveFile)).Streaming().ForAll(),
	shell.Form("/s/{code}", "begin", "", visited(beginUpload)).ForAll(),
	shell.Form("/s/{code}", "part", "", visited(receivePart)).Streaming().ForAll(),
	shell.Form("/s/{code}", "complete", "", visited(completeUpload)).ForAll(),
	shell.Page("/s/{code}/download", "", visited(download)).ForAll(),

	shell.Page("/keys", access.PeopleReadPerson, showKeys("keys")),
	shell.Form("/keys", "delete", access.PeopleChangePerson, deleteKey),
	shell.Page("/keys/new", access.PeopleChangePerson, showKeys("new-key")).AfterLogin(),
	shell.Form("/keys/new", "", access.PeopleChangePerson, createKey).AfterLogin(),
})
