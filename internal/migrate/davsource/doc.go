// Package davsource migrates calendars, address books and files, and exports calendars and address books.
//
// It reads SOGo, Nextcloud and Radicale by CalDAV and CardDAV, any WebDAV server's files, Radicale's storage, plain
// directories and its own export. It sends a source only GET, PROPFIND and REPORT.
//
// The cluster decides what happens to each item, because only it can compare and write in one step: see
// calendar.Service.Migrate and files.Files.Migrate. This package lists, reads, batches and reports.
//
// Members' files are ordinary buckets, so package buckets exports them.
package davsource
