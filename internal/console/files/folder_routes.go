package files

import "grange/internal/console/shell"

// folderRoutes act on the entries of a folder, and edit files.
var folderRoutes = shell.OwnData([]*route{
	shell.Form("/files/{bucket}", "rename", hasAccount, owned(renameEntry)),
	shell.Form("/files/{bucket}", "move", hasAccount, owned(transferSelection(true))).WithFormLimit(maxSelectionBytes),
	shell.Form("/files/{bucket}", "copy", hasAccount, owned(transferSelection(false))).WithFormLimit(maxSelectionBytes),
	shell.Form("/files/{bucket}", "download", hasAccount, owned(downloadSelection)).WithFormLimit(maxSelectionBytes),
	shell.Form("/files/{bucket}", "undo", hasAccount, owned(undoDeletion)),
	shell.Form("/files/{bucket}", "check", hasAccount, owned(checkUploads)),
	shell.Form("/s/{code}", "download", "", visited(downloadSelection)).WithFormLimit(maxSelectionBytes).ForAll(),

	shell.Form("/files/{bucket}", "star", hasAccount, owned(setStar)),
	shell.Form("/files/{bucket}", "undo-overwrite", hasAccount, owned(undoOverwrite)),
	shell.Page("/files/{bucket}/activity", hasAccount, owned(showActivity)),
	shell.Form("/files/{bucket}/activity", "preview", hasAccount, owned(previewRewind)),
	shell.Form("/files/{bucket}/activity", "rewind", hasAccount, owned(rewind)),

	shell.Page(movesPath, hasAccount, showMoves),
	shell.Form(movesPath, "end", hasAccount, endMove),
	shell.Form(movesPath, "retry", hasAccount, retryMove),

	shell.Page(folderPickerPath, hasAccount, showFolderPicker),
	shell.Form(folderPickerPath, "", hasAccount, showFolderPicker).WithFormLimit(maxSelectionBytes),
	shell.Form(folderPickerPath, "folder", hasAccount, makeFolderInPicker).WithFormLimit(maxSelectionBytes),

	shell.Form("/files/{bucket}", "text", hasAccount, owned(createText)),
	shell.Page("/files/{bucket}/edit", hasAccount, owned(showEditor)),
	shell.Form("/files/{bucket}/edit", "", hasAccount, owned(saveText)).WithFormLimit(maxEditorFormBytes),
	shell.Form("/files/{bucket}/edit", "copy", hasAccount, owned(saveTextAsCopy)).WithFormLimit(maxEditorFormBytes),
	shell.Form("/files/{bucket}/edit", "preview", hasAccount, owned(previewText)).WithFormLimit(maxEditorFormBytes),

	shell.Form("/files/{bucket}", "document", hasAccount, owned(createDocument)),
	shell.Page("/files/{bucket}/office", hasAccount, owned(showOffice)),
})
