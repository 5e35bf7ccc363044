package dav

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"grange/internal/files/filestest"
	"grange/internal/identity/people"
)

func TestRememberedLoginEndsAtOnce(t *testing.T) {
	w, ctx := filestest.New(t), t.Context()
	checked := 0
	s := New(Options{
		People: w.Far.People,
		NameOf: func(context.Context, string) (string, error) {
			checked++
			return "ada", nil
		},
		Mounts: []Mount{{Prefix: "/", Serve: func(context.Context, *Request) error { return nil }}},
	})
	ask := func(password string, status, checks int) {
		t.Helper()
		r, answer := httptest.NewRequestWithContext(ctx, http.MethodGet, "/", nil), httptest.NewRecorder()
		r.SetBasicAuth("ada@example.org", password)
		if s.ServeHTTP(answer, r); answer.Code != status || checked != checks {
			t.Fatalf("got %d after %d checks, want %d after %d", answer.Code, checked, status, checks)
		}
	}
	session, err := w.People.LogIn(ctx, people.Attempt{Name: "ada", Password: filestest.Password})
	w.Must(err)
	app, phone, err := w.People.CreateAppPassword(ctx, session, filestest.Operator, "phone", people.ForFiles)
	w.Must(err)
	_, forMail, err := w.People.CreateAppPassword(ctx, session, filestest.Operator, "mail", people.ForMail)
	w.Must(err)

	ask(filestest.Password, 200, 1)
	ask(phone, 200, 2)
	ask(filestest.Password, 200, 2) // two devices of one home do not displace each other
	ask(phone, 200, 2)
	ask(forMail, 401, 3)
	ask(phone, 200, 4) // after a wrong guess nothing is remembered
	w.Must(w.People.DeleteAppPassword(ctx, filestest.Operator, w.Ada.ID, app.ID))
	ask(phone, 401, 5)
	ask(filestest.Password, 200, 6)
	_, err = w.People.SetState(ctx, filestest.Operator, w.Ada.ID, people.Suspended)
	w.Must(err)
	ask(filestest.Password, 401, 7)
}

func TestHalfAListingDoesNotLookWhole(t *testing.T) {
	half := func(_ context.Context, q *Request) error {
		m := q.Multistatus()
		for range 2000 {
			m.Add(ErrNotFound.Response("/gone"))
		}
		return errors.New("the store has failed")
	}
	s := httptest.NewServer(New(Options{Mounts: []Mount{{Prefix: "/", Public: true, Serve: half}}}))
	defer s.Close()
	r, _ := http.NewRequestWithContext(t.Context(), "PROPFIND", s.URL, nil)
	answer, err := s.Client().Do(r)
	if err == nil {
		defer answer.Body.Close()
		_, err = io.ReadAll(answer.Body)
	}
	if err == nil {
		t.Error("the answer has ended well")
	}
}

func TestPropertyComesBackAsItWasMeant(t *testing.T) {
	e, err := ParseXML([]byte(`<x:a xmlns:x="X" xml:lang="fr" x:b="&quot;">1<c/>2<d xmlns="DAV:">&#13;&lt;</d>3</x:a>`))
	const want = `<a xmlns="X" xml:lang="fr" xmlns:a1="X" a1:b="&#34;">1<c xmlns=""/>2` +
		`<D:d xmlns:D="DAV:">&#13;&lt;</D:d>3</a>`
	if got := string(e.Marshal()); got != want {
		t.Errorf("got %s, %v", got, err)
	}
}

func FuzzXML(f *testing.F) {
	f.Add([]byte(`<x:a xmlns:x="X" xml:lang="fr" x:b="c">1<c/><![CDATA[<]]><d xmlns="DAV:">&#13;</d></x:a>`))
	f.Fuzz(func(t *testing.T, document []byte) {
		if e, err := ParseXML(document); err == nil {
			if again, err := ParseXML(e.Marshal()); string(again.Marshal()) != string(e.Marshal()) {
				t.Fatalf("%s becomes %s, %v", e.Marshal(), again.Marshal(), err)
			}
		}
	})
}
