package console

import (
	"context"
	"errors"
	"mime/multipart"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"grange/internal/files"
	"grange/internal/identity/audit"
	"grange/internal/lib/panics"
	"grange/internal/netx/dnscheck"
	"grange/internal/store/access"
	"grange/internal/web/site"
)

// Web is how sites are shown to the world.
type Web struct {
	*site.Sites
	// URL is where visitors find a host name; "": this node shows no sites.
	URL func(host string) string
	// Addresses are those at which the nodes are reached from outside, as far as they know.
	Addresses func(context.Context) []netip.Addr
	// Resolver is asked where the domains of a site lead, when its owner wants to know.
	Resolver dnscheck.Resolver
}

// SiteURL is where visitors find a site.
func (v *view) SiteURL(name string) string { return v.server.o.Web.URL(v.server.o.Web.Host(name)) }

// SiteHost is the name that every site has.
func (v *view) SiteHost(name string) string { return v.server.o.Web.Host(name) }

// ReleaseMessage translates what package site says of a way back. Other messages are somebody's own words.
func (v *view) ReleaseMessage(message string) string {
	if number, ok := strings.CutPrefix(message, site.BackTo); ok {
		return v.language.say("site.back", number)
	}
	return message
}

// ManagesSites tells whether who asks may do to every site what "grange site" does.
func (c *call) ManagesSites() bool {
	return access.Decide(access.Request{Who: c.who, Action: access.AdminManageBuckets, Now: c.server.o.Now()}).Allowed
}

// permitted is a site, and what tells whether who asks may do something to one of its files.
type permitted struct {
	*site.Site
	may func(action access.Action, path string) error
}

// ofSite is a page about a site, for who may do something to its bucket, and for administrators.
func ofSite(action access.Action, handle func(*call, permitted) error) func(*call) error {
	asOwner := owned(func(c *call, at *location) error {
		if err := at.tree.May(action, ""); err != nil {
			return err
		}
		one, err := site.Read(at.tree.Bucket)
		if err != nil {
			return err
		}
		return handle(c, permitted{one, at.tree.May})
	})
	return func(c *call) error {
		if err := asOwner(c); !errors.Is(err, files.ErrNotFound) || !c.ManagesSites() {
			return err
		}
		one, err := c.server.o.Web.Site(c.ctx, c.r.PathValue("bucket"))
		if err != nil {
			return err
		}
		if c.r.Method == http.MethodPost && c.refused == "" { // else its page is shown again
			if c.loginIsOld() {
				return c.askLogin("again")
			}
			// First, so that no change of another's site is missing in the journal, whatever happens then.
			entry := audit.Entry{Action: audit.BucketConfigured, Name: one.Bucket.Name, Detail: "site " + c.route.do}
			if err := c.server.o.People.AuditLog().Record(c.ctx, c.actor(), entry); err != nil {
				return err
			}
		}
		return handle(c, permitted{one, func(access.Action, string) error { return nil }})
	}
}

func showSites(c *call) error {
	owners, err := c.owners()
	var others []*site.Site
	if err == nil && c.ManagesSites() {
		others, err = c.server.o.Web.All(c.ctx, nil)
	}
	if err != nil {
		return err
	}
	others = slices.DeleteFunc(others, func(one *site.Site) bool {
		return slices.ContainsFunc(owners, func(o owner) bool { return o.Account.ID == one.Bucket.Account })
	})
	return c.show("sites", struct {
		Owners []owner
		Others []*site.Site
	}{owners, others})
}

func createSite(c *call) error {
	account, name, err := c.newBucket()
	if err == nil {
		err = c.server.o.Files.MayCreate(c.ctx, c.person(), account, name)
	}
	if err == nil {
		_, err = c.server.o.Web.Create(c.ctx, name, account)
	}
	if err != nil {
		return err
	}
	return c.leadTo("/sites/" + name)
}

// siteDomain is one of a site's own.
type siteDomain struct {
	Name    string
	Verdict string // what the name servers say, in words; "": they were not asked
	Right   bool
}

const (
	// lookupTimeout is how long name servers may take.
	lookupTimeout = 5 * time.Second
	releasesShown = 30
	unprovenText  = "phrase.site.refused." + string(site.DomainUnproven)
)

func showSite(c *call, one permitted) error {
	web, say := &c.server.o.Web, c.language.say
	releases, err := web.Releases(c.ctx, one.Site)
	if err != nil {
		return err
	}
	p := struct {
		*site.Site
		Releases  []site.Release
		Own       []siteDomain
		Addresses []netip.Addr
		Proof     *site.Proof // for the domain that was typed; nil: none was
	}{Site: one.Site, Releases: releases[:min(len(releases), releasesShown)], Own: make([]siteDomain, len(one.Domains))}
	if host, err := web.DomainName(one.Bucket.Name, c.field("domain")); err == nil && c.refused == say(unprovenText) {
		p.Proof = new(site.ProofFor(host, one.Bucket.Account))
	}
	ctx, cancel := context.WithTimeout(c.ctx, lookupTimeout)
	defer cancel()
	if len(one.Domains) > 0 {
		p.Addresses = web.Addresses(ctx)
	}
	check, ours := c.param("check") != "", p.Addresses
	if check { // where the site's first name leads is right, too: to a proxy, perhaps
		found, _ := dnscheck.Check(ctx, web.Resolver, web.Host(one.Bucket.Name), nil)
		ours = slices.Concat(ours, found)
	}
	verdicts := map[dnscheck.Problem]string{
		"": say("domain.right"), dnscheck.Missing: say("domain.missing"), dnscheck.NoAnswer: say("domain.silent"),
		dnscheck.Elsewhere: say("domain.elsewhere"), dnscheck.Mixed: say("domain.mixed"),
	}
	var asking sync.WaitGroup
	for i, name := range one.Domains {
		if p.Own[i].Name = name; !check {
			continue
		}
		asking.Go(func() {
			defer panics.Recover("domain check", nil)
			_, problem := dnscheck.Check(ctx, web.Resolver, name, ours)
			if problem == "" && len(ours) == 0 { // there is nothing to compare with
				problem = dnscheck.NoAnswer
			}
			p.Own[i].Verdict, p.Own[i].Right = verdicts[problem], problem == ""
		})
	}
	asking.Wait()
	return c.show("site", p)
}

// deployMemory is about what a deploy takes for its plan and its command, in bytes.
const deployMemory = 8 << 20

// deploySite makes a site what a folder is, in one step. The form is that of site.ReadForm, and names all files.
func deploySite(c *call, one permitted) error {
	err := c.receiveParts(func(form *multipart.Reader) error {
		if err := c.share.Take(deployMemory); err != nil {
			return err
		}
		plan, next, err := site.ReadForm(form)
		if err == nil {
			err = c.server.o.Web.Replacing(c.ctx, one.Site, plan)
		}
		if err != nil {
			return err
		}
		changes := map[access.Action][]site.File{access.PutObject: plan.Files, access.DeleteObject: plan.Deletes}
		for action, all := range changes {
			for _, f := range all {
				if err := one.may(action, f.Path); err != nil {
					return err
				}
			}
		}
		plan.Message = c.person().Label()
		_, err = c.server.o.Web.Deploy(c.ctx, one.Bucket.Name, plan, next)
		return err
	})
	return c.reply(true, err)
}

// siteSaved leads back to the page of a site that was changed.
func (c *call) siteSaved(_ *site.Site, err error) error {
	if err != nil {
		return err
	}
	return c.done("saved", c.r.URL.Path)
}

func rollSiteBack(c *call, one permitted) error {
	number, err := strconv.ParseUint(c.field("release"), 10, 64)
	if err != nil {
		return errForm
	}
	if _, err := c.server.o.Web.Rollback(c.ctx, one.Bucket.Name, number); err != nil {
		return err
	}
	return c.done("restored", c.r.URL.Path)
}

func addDomain(c *call, one permitted) error {
	c.wrong = "domain"
	by := site.Requester{Actor: c.actor(), Privileged: c.ManagesSites()}
	return c.siteSaved(c.server.o.Web.AddDomain(c.ctx, by, one.Bucket.Name, c.field("domain")))
}

func removeDomain(c *call, one permitted) error {
	return c.siteSaved(c.server.o.Web.RemoveDomain(c.ctx, c.actor(), one.Bucket.Name, c.field("host")))
}

func setSitePassword(c *call, one permitted) error {
	return c.siteSaved(c.server.o.Web.SetPassword(c.ctx, one.Bucket.Name, c.field("password")))
}

func trashSite(c *call, one permitted) error {
	if err := c.typedName("confirm", one.Bucket.Name); err != nil {
		return err
	}
	return c.siteSaved(c.server.o.Web.Trash(c.ctx, one.Bucket.Name, c.server.o.Now()))
}

func undeleteSite(c *call, one permitted) error {
	return c.siteSaved(c.server.o.Web.Undelete(c.ctx, one.Bucket.Name))
}

// freezeSite stops showing a site, or without a reason shows it again.
func freezeSite(c *call, one permitted) error {
	if reason := strings.TrimSpace(c.field("reason")); reason != "" {
		return c.siteSaved(c.server.o.Web.Freeze(c.ctx, one.Bucket.Name, reason))
	}
	return c.siteSaved(c.server.o.Web.Thaw(c.ctx, one.Bucket.Name))
}
