package console

import (
	"io"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
)

// beginForm sends the first byte of a form. If the console admits it, it keeps its place until end is called.
func (b *browser) beginForm(path string) (end func(), admitted bool) {
	body, sender := io.Pipe()
	r := httptest.NewRequestWithContext(b.Context(), http.MethodPost, b.site.URL+path, body)
	r.Header = b.header.Clone()
	r.Header.Set("Content-Type", "multipart/form-data; boundary=b")
	for _, c := range b.Jar.Cookies(r.URL) {
		r.AddCookie(c)
	}
	var request sync.WaitGroup
	request.Go(func() {
		b.pages.ServeHTTP(httptest.NewRecorder(), r)
		body.Close()
	})
	_, err := sender.Write([]byte("-"))
	return func() {
		sender.CloseWithError(io.ErrUnexpectedEOF)
		request.Wait()
	}, err == nil
}

func TestFormsThatOneMemberNeverEndsLeaveRoomForOthers(t *testing.T) {
	for path, most := range map[string]int{"/account": 64, "/mail/write": draftsAtATime} {
		w := newWorld(t)
		w.withWebmail()
		ada, bob := w.browser().logIn("ada"), w.browser().logIn("bob")
		var ends []func()
		for range 300 {
			end, admitted := bob.beginForm(path)
			if admitted {
				ends = append(ends, end)
			}
		}
		ada.want("another", ada.get(path), 200, path, "")
		if len(ends) != most {
			t.Errorf("%s: he has %d places", path, len(ends))
		}
		for _, end := range ends {
			end()
		}
		bob.want("afterwards", bob.get(path), 200, path, "")
	}
}
