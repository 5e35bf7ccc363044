package adminserver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"

	"grange/internal/admin"
	"grange/internal/lib/admission"
	"grange/internal/lib/spool"
	"grange/internal/mail/lists"
	"grange/internal/mail/message"
	"grange/internal/mail/mta"
)

func listCaller(r *http.Request) lists.Caller { return lists.As(operator(r)) }

func (s *Server) toMailingList(l *lists.List) admin.MailingList {
	names := func(holders []lists.Holder) *[]string {
		return new(append([]string{}, s.o.Lists.HolderNames(holders)...))
	}
	return admin.MailingList{Address: l.Address, Created: l.Created, ListSettings: admin.ListSettings{
		Title: &l.Title, Description: &l.Description, Language: &l.Language, Listed: &l.Listed,
		Owners: names(l.Owners), Moderators: names(l.Moderators), Posters: names(l.Posters),
		Posting: &l.Posting, Others: &l.Others, Subscription: &l.Subscription, Archive: &l.Archive,
		ReplyTo: &l.ReplyTo, Digest: &l.Digest, SubjectPrefix: &l.SubjectPrefix, Footer: &l.Footer,
		RewriteFrom: &l.RewriteFrom, MessageBytes: &l.MessageBytes,
		FollowGroup: new(s.o.Mail.Called(mta.Owner{Group: l.FollowGroup})), FollowMembers: &l.FollowMembers,
		DailyLimit: &l.DailyLimit, ArchiveBytes: &l.ArchiveBytes,
	}}
}

func setIfPresent[T any](field, value *T) {
	if value != nil {
		*field = *value
	}
}

// listChange resolves the names in a request, and returns the function that applies it.
func (s *Server) listChange(ctx context.Context, in *admin.ListSettings) (func(*lists.Settings), error) {
	var holders [3]*[]lists.Holder
	for i, names := range []*[]string{in.Owners, in.Moderators, in.Posters} {
		if names != nil {
			parsed, err := s.o.Lists.ParseHolders(ctx, *names)
			if err != nil {
				return nil, err
			}
			holders[i] = &parsed
		}
	}
	var group *string
	if in.FollowGroup != nil {
		owner, err := s.fromMailOwner(ctx, admin.MailOwner{Group: *in.FollowGroup})
		if err != nil {
			return nil, err
		}
		group = &owner.Group
	}
	return func(to *lists.Settings) {
		setIfPresent(&to.Title, in.Title)
		setIfPresent(&to.Description, in.Description)
		setIfPresent(&to.Language, in.Language)
		setIfPresent(&to.Listed, in.Listed)
		setIfPresent(&to.Owners, holders[0])
		setIfPresent(&to.Moderators, holders[1])
		setIfPresent(&to.Posters, holders[2])
		setIfPresent(&to.Posting, in.Posting)
		setIfPresent(&to.Others, in.Others)
		setIfPresent(&to.Subscription, in.Subscription)
		setIfPresent(&to.Archive, in.Archive)
		setIfPresent(&to.ReplyTo, in.ReplyTo)
		setIfPresent(&to.Digest, in.Digest)
		setIfPresent(&to.SubjectPrefix, in.SubjectPrefix)
		setIfPresent(&to.Footer, in.Footer)
		setIfPresent(&to.RewriteFrom, in.RewriteFrom)
		setIfPresent(&to.MessageBytes, in.MessageBytes)
		setIfPresent(&to.FollowGroup, group)
		setIfPresent(&to.FollowMembers, in.FollowMembers)
		setIfPresent(&to.DailyLimit, in.DailyLimit)
		setIfPresent(&to.ArchiveBytes, in.ArchiveBytes)
	}, nil
}

func (s *Server) getMailingLists(r *http.Request) ([]admin.MailingList, error) {
	all, err := s.o.Lists.Lists(r.Context(), listCaller(r))
	out := []admin.MailingList{}
	for _, l := range all {
		out = append(out, s.toMailingList(&l.List))
	}
	return out, err
}

func (s *Server) createMailingList(r *http.Request, in admin.MailingList) (admin.MailingList, error) {
	apply, err := s.listChange(r.Context(), &in.ListSettings)
	if err != nil {
		return admin.MailingList{}, err
	}
	var settings lists.Settings
	apply(&settings)
	l, err := s.o.Lists.Create(r.Context(), listCaller(r), in.Address, settings)
	if err != nil {
		return admin.MailingList{}, err
	}
	return s.toMailingList(l), nil
}

func (s *Server) getMailingList(r *http.Request) (admin.MailingList, error) {
	l, err := s.o.Lists.Get(r.Context(), listCaller(r), r.PathValue("list"))
	if err != nil {
		return admin.MailingList{}, err
	}
	return s.toMailingList(&l.List), nil
}

func (s *Server) changeMailingList(r *http.Request, in admin.ListSettings) (admin.MailingList, error) {
	apply, err := s.listChange(r.Context(), &in)
	if err != nil {
		return admin.MailingList{}, err
	}
	l, err := s.o.Lists.Update(r.Context(), listCaller(r), r.PathValue("list"), func(settings *lists.Settings) error {
		apply(settings)
		return nil
	})
	if err != nil {
		return admin.MailingList{}, err
	}
	return s.toMailingList(l), nil
}

func (s *Server) deleteMailingList(r *http.Request) error {
	return s.o.Lists.Delete(r.Context(), listCaller(r), r.PathValue("list"))
}

func (s *Server) getListSubscribers(r *http.Request) ([]admin.ListSubscriber, error) {
	all, err := s.o.Lists.Subscribers(r.Context(), listCaller(r), r.PathValue("list"))
	out := []admin.ListSubscriber{}
	for _, one := range all {
		out = append(out, admin.ListSubscriber{
			Key: one.Key, Address: one.Address, Name: one.Name, Status: one.Status, Digest: one.Digest, Follows: one.Follows,
			Since: one.Since, BounceScore: one.BounceScore, BounceReason: one.BounceReason, Alias: one.Alias,
		})
	}
	return out, err
}

func (s *Server) addListSubscribers(r *http.Request, in admin.NewListSubscribers) (lists.AddResult, error) {
	return s.o.Lists.AddSubscribers(r.Context(), listCaller(r), r.PathValue("list"), in.Subscribers)
}

func (s *Server) removeListSubscribers(r *http.Request, in admin.ListAddresses) error {
	return s.o.Lists.RemoveSubscribers(r.Context(), listCaller(r), r.PathValue("list"), in.Addresses...)
}

func (s *Server) changeListSubscriber(r *http.Request, in lists.Delivery) error {
	return s.o.Lists.ChangeSubscriber(r.Context(), listCaller(r), r.PathValue("list"), r.PathValue("address"), in)
}

func (s *Server) getListExclusions(r *http.Request) ([]lists.Exclusion, error) {
	return s.o.Lists.Exclusions(r.Context(), listCaller(r), r.PathValue("list"))
}

func (s *Server) addListExclusions(r *http.Request, in admin.NewListExclusions) (lists.ExcludeResult, error) {
	return s.o.Lists.AddExclusions(r.Context(), listCaller(r), r.PathValue("list"), in.Exclusions)
}

func (s *Server) getHeldListMessages(r *http.Request) ([]*lists.HeldMessage, error) {
	all, err := s.o.Lists.Held(r.Context(), listCaller(r), r.PathValue("list"))
	return append([]*lists.HeldMessage{}, all...), err
}

func (s *Server) getHeldListMessage(w http.ResponseWriter, r *http.Request) {
	_, content, err := s.o.Lists.OpenHeld(r.Context(), listCaller(r), r.PathValue("list"), r.PathValue("id"))
	s.sendListMessage(w, r, content, err)
}

func (s *Server) getArchivedListMessage(w http.ResponseWriter, r *http.Request) {
	_, content, err := s.o.Lists.OpenArchived(r.Context(), listCaller(r), r.PathValue("list"), r.PathValue("id"))
	s.sendListMessage(w, r, content, err)
}

func (s *Server) sendListMessage(w http.ResponseWriter, r *http.Request, content *spool.File, err error) {
	if err != nil {
		s.fail(w, r, err)
		return
	}
	defer content.Close()
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Length", strconv.FormatInt(content.Size(), 10))
	_, _ = io.Copy(w, message.Reader(content)) // the client sees a short body
}

func (s *Server) moderateListMessage(r *http.Request, in admin.ListDecision) error {
	return s.o.Lists.Moderate(r.Context(), listCaller(r), r.PathValue("list"), r.PathValue("id"), in.Decision, in.Reason)
}

func (s *Server) getListArchive(r *http.Request) (admin.ListArchivePage, error) {
	page, err := s.o.Lists.ArchivedMessages(r.Context(), listCaller(r), r.PathValue("list"), r.URL.Query().Get("after"))
	return admin.ListArchivePage{Messages: append([]*lists.ArchivedMessage{}, page.Messages...), Next: page.Next}, err
}

func (s *Server) deleteArchivedListMessage(r *http.Request) error {
	return s.o.Lists.DeleteArchived(r.Context(), listCaller(r), r.PathValue("list"), r.PathValue("id"))
}

func (s *Server) importListMessage(w http.ResponseWriter, r *http.Request) {
	_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(mailBatchTimeout)) // none within the process
	added, err := s.storeListMessage(r)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	writeJSON(w, http.StatusOK, admin.ListImportResult{Added: added})
}

func (s *Server) storeListMessage(r *http.Request) (added bool, err error) {
	date, err := time.Parse(time.RFC3339, cmp.Or(r.URL.Query().Get("date"), time.Time{}.Format(time.RFC3339)))
	if err != nil {
		return false, invalid("the date is not in the form 2026-12-25T18:00:00Z")
	}
	tooLarge := invalid("an archived message has at most %d bytes", admin.MaxListMessageBytes)
	if r.ContentLength > admin.MaxListMessageBytes {
		return false, tooLarge
	}
	content, err := s.o.MailSpool.Take(io.LimitReader(r.Body, admin.MaxListMessageBytes+1))
	if errors.Is(err, spool.ErrFull) {
		return false, fmt.Errorf("%w: %w", admission.ErrBusy, err)
	}
	if err != nil {
		return false, fmt.Errorf("receive message: %w", err)
	}
	defer content.Close()
	if content.Size() > admin.MaxListMessageBytes {
		return false, tooLarge
	}
	return s.o.Lists.ImportMessage(r.Context(), listCaller(r), r.PathValue("list"), content, date)
}
