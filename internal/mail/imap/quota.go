package imap

import (
	"context"

	"grange/internal/mail/imapwire"
	"grange/internal/mail/mailbox"
)

// The commands of RFC 9208. Each mailbox is one quota root, named like the prefix of its folders.

func kibibytes(bytes int64) int64 { return (bytes + 1023) / 1024 }

func (c *conn) getQuotaRoot(ctx context.Context, p *imapwire.Parser) error {
	name := c.parseName(p.Space())
	if err := p.End(); err != nil {
		return err
	}
	at, err := c.locate(ctx, name)
	if err != nil {
		return err
	}
	c.w.Raw("* QUOTAROOT ").AString(c.encodeName(name)).Raw(" ").String(prefixOf(at.box)).Raw("\r\n")
	return c.writeQuota(ctx, at.box)
}

func (c *conn) getQuota(ctx context.Context, p *imapwire.Parser) error {
	root := p.Space().AString()
	if err := p.End(); err != nil {
		return err
	}
	at, err := c.locate(ctx, root)
	if err != nil {
		return err
	}
	if at.name != "" {
		return no("NONEXISTENT", "There is no such quota root.")
	}
	return c.writeQuota(ctx, at.box)
}

func (c *conn) setQuota(context.Context, *imapwire.Parser) error {
	return no("NOPERM", "Administrators set quotas in the console.")
}

func (c *conn) writeQuota(ctx context.Context, box *mailbox.Mailbox) error {
	used, limit, err := box.Quota(ctx)
	if err != nil {
		return err
	}
	if c.w.Raw("* QUOTA ").String(prefixOf(box)).Raw(" ("); limit > 0 {
		c.w.Raw("STORAGE ").Number(kibibytes(used)).Raw(" ").Number(kibibytes(limit))
	}
	c.w.Raw(")\r\n")
	return nil
}
