package dav

// This file has what the properties and the OCS API both say of a share.

import "grange/internal/files"

// Nextcloud's kinds of share.
const (
	PersonShare = 0
	GroupShare  = 1
	LinkShare   = 3
)

// The bits of Nextcloud's share permissions.
const (
	ReadPermission = 1 << iota
	UpdatePermission
	CreatePermission
	DeletePermission
	ResharePermission
)

// Sharee describes who gets a share as the apps know it: its kind, and the name of its person or group.
func Sharee(s files.SyncShare) (shareType int, name string) {
	switch {
	case s.Link != nil:
		return LinkShare, ""
	case s.Share.Group != nil:
		return GroupShare, s.Share.Group.Name
	}
	return PersonShare, s.Share.Person.Name
}

// SharePermissions returns the bits for a level of access to a path.
func SharePermissions(level files.Access, path string) int {
	switch {
	case level < files.WriteAccess:
		return ReadPermission
	case files.IsFolder(path):
		return ReadPermission | UpdatePermission | CreatePermission | DeletePermission
	}
	return ReadPermission | UpdatePermission
}
