package console

import (
	"io"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
)

func TestFormsThatOneMemberNeverEndsLeaveRoomForOthers(t *testing.T) {
	for path, most := range map[string]int{"/account": 64, "/mail/write": draftsAtATime} {
		w := newWorld(t)
		w.withWebmail()
		ada, bob := w.browser().logIn("ada"), w.browser().logIn("bob")
		var requests sync.WaitGroup
		var open []*io.PipeWriter
		for range 300 {
			body, sender := io.Pipe()
			r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, w.site.URL+path, body)
			r.Header = bob.header.Clone()
			r.Header.Set("Content-Type", "multipart/form-data; boundary=b")
			for _, c := range bob.Jar.Cookies(r.URL) {
				r.AddCookie(c)
			}
			requests.Go(func() {
				w.pages.ServeHTTP(httptest.NewRecorder(), r)
				body.Close()
			})
			if _, err := sender.Write([]byte("-")); err == nil {
				open = append(open, sender)
			}
		}
		if ada.want("another", ada.get(path), 200, path, ""); len(open) != most {
			t.Errorf("%s: he has %d places", path, len(open))
		}
		for _, sender := range open {
			sender.CloseWithError(io.ErrUnexpectedEOF)
		}
		requests.Wait()
		bob.want("afterwards", bob.get(path), 200, path, "")
	}
}
