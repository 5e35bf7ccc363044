package console

import (
	"regexp"
	"testing"
	"time"
)

func TestFolderIsRestoredFromItsActivityAndThatIsUndone(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	bob := w.bobWithFiles()
	const activity = "/files/bobs/activity"
	upload := func(name, text string) {
		time.Sleep(2 * time.Millisecond) // the journal's times are in milliseconds
		bob.upload(name, text, time.Now())
	}
	upload("first.txt", "first")
	upload("a.txt", "good")
	upload("a.txt", "bad")
	upload("ransom.txt", "pay")
	listed := bob.get(activity)
	bob.want("the activity", listed, 200, activity, "Changed")
	times := regexp.MustCompile(`name="at" value="(\d+)"`).FindAllStringSubmatch(listed.text, -1)
	preview := bob.post(activity+"?do=preview", "at", times[1][1])
	bob.want("the preview", preview, 200, activity+"?do=preview", "1 newer item goes to the trash")
	bob.wantContent("a.txt", "bad")
	done := bob.submit(preview, `/files/bobs/activity[^"]*`, "")
	bob.wantContent("a.txt", "good")
	bob.wantRows("/files/bobs", "a.txt first.txt")
	bob.submit(done, `/files/bobs/activity\?do=rewind`, "")
	bob.wantContent("a.txt", "bad")
	early := bob.post(activity+"?do=preview", "time", "2001-01-01T00:00")
	bob.want("too early", early, 422, activity+"?do=preview", "that far back")

	bob.post("/files/bobs?do=star&path=first.txt", "star", "1")
	start := bob.get("/files")
	bob.want("the stars", start, 200, "/files", "Starred")
	bob.want("the recent files", start, 200, "/files", "ransom.txt")
}
