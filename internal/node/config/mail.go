package config

import (
	"errors"
	"net/netip"
	"net/url"
	"path/filepath"
	"slices"

	"grange/internal/lib/redact"
)

// Nobody is the only entry of a list of networks that is to be empty, where the default is not.
const Nobody = "none"

// Networks are those of a setting that was validated.
func Networks(texts []string) (all []netip.Prefix) {
	for _, text := range texts {
		if p, err := ParseNetwork(text); err == nil { // else it is Nobody
			all = append(all, p)
		}
	}
	return all
}

// HasMail tells whether any listener of mail is on.
func (c *Config) HasMail() bool {
	return slices.ContainsFunc([]string{
		c.SMTPListen, c.SubmissionListen, c.SubmissionTLSListen, c.LMTPListen, c.IMAPListen, c.IMAPTLSListen,
		c.ManageSieveListen,
	}, func(address string) bool { return address != Off })
}

// MailByACME tells whether the node orders a certificate for MailHost.
func (c *Config) MailByACME() bool {
	return c.MailHost != "localhost" && c.WebTLSListen != Off && c.ACMEEmail+c.ACMEDirectory != ""
}

func (c *Config) validateMail() error {
	var errs []error
	check := func(ok bool, path, value, remedy string) {
		if !ok {
			errs = append(errs, &Error{path, value, remedy})
		}
	}
	check(!c.Gateway || !c.HasMail(), "gateway", "true",
		"turn the listeners of mail off: mail is served by nodes that store blocks or vote")
	check(hostName.MatchString(c.MailHost), "mail.host", c.MailHost, "write it as mail.example.org, in lower case")
	if c.TLSCertFile == "" && !c.MailByACME() {
		const remedy = "it needs a certificate: set tls.cert_file, or mail.host, web.tls_listen and acme.email"
		check(c.SubmissionTLSListen == Off, "mail.submission_tls_listen", c.SubmissionTLSListen, remedy)
		check(c.IMAPTLSListen == Off, "mail.imap_tls_listen", c.IMAPTLSListen, remedy)
	}
	check(c.MailMessageSize >= 64<<10 && c.MailMessageSize <= 1<<30, "mail.message_size", c.MailMessageSize.String(),
		"choose between 64KiB and 1GiB")
	if c.MailResolver != "" {
		_, err := netip.ParseAddrPort(c.MailResolver)
		check(err == nil, "mail.resolver", c.MailResolver, `write an IP address and a port, such as "127.0.0.1:53"`)
	}
	const network = `write an address or a network, such as "192.0.2.7" or "10.0.0.0/24"`
	for _, text := range c.MailTrustedClients {
		_, err := ParseNetwork(text)
		check(err == nil || text == Nobody && len(c.MailTrustedClients) == 1, "mail.trusted_clients", text, network)
	}
	for _, text := range c.FetchPrivateTargets {
		_, err := ParseNetwork(text)
		check(err == nil, "fetch.private_targets", text, network)
	}
	for _, text := range c.MailPrivateTargets {
		_, err := ParseNetwork(text)
		check(err == nil, "mail.private_targets", text, network)
	}
	for _, zone := range c.MailBlockLists {
		check(hostName.MatchString(zone), "mail.block_lists", redact.BlockList(zone),
			"write the list's domain, in lower case")
	}
	for _, m := range c.MailMilters {
		check(reachable(m) || filepath.IsAbs(m), "mail.milters", m, "write host:port, or the whole path of a socket")
	}
	if c.MailRspamd != "" {
		u, err := url.Parse(c.MailRspamd)
		check(err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Host != "", "mail.rspamd", c.MailRspamd,
			`write a URL, such as "http://127.0.0.1:11333"`)
	}
	return errors.Join(errs...)
}
