package programs

import (
	_ "github.com/rclone/rclone/backend/sftp" // the tests of these two backends are built as they are
	_ "github.com/rclone/rclone/backend/webdav"
	_ "github.com/rclone/rclone/fstest/fstests"
)
