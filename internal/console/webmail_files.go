package console

import (
	"errors"
	"mime"
	"path"

	"grange/internal/files"
	"grange/internal/lib/admission"
	"grange/internal/mail/message"
)

// picker leads through her files: to one that a draft gets, or with "part" to the folder that gets an attachment.
type picker struct {
	*desk
	Ref, Part string
	Owners    []owner
	At        *location // nil: she has not chosen a space yet
	files.Page
}

// Link is the address of the page for another folder. more is as for desk.URL.
func (p *picker) Link(space, folder string, more ...any) string {
	return p.URL("/files", append(more, "m", p.Ref, "as", asDraft, "part", p.Part, "space", space, "path", folder)...)
}

// inSpace is owned, for the space that the query names.
func (c *call) inSpace(handle func(*call, *location) error) error {
	c.r.SetPathValue("bucket", c.param("space"))
	return owned(handle)(c)
}

func showPicker(c *call, d *desk) (err error) {
	p := &picker{desk: d, Ref: c.param("m"), Part: c.param("part")}
	if c.param("space") == "" {
		p.Owners, err = c.owners()
	} else {
		err = c.inSpace(func(c *call, at *location) (err error) {
			p.At = at
			p.Page, err = at.tree.List(c.ctx, at.Path, c.param("after"))
			return err
		})
	}
	if err != nil {
		return err
	}
	return c.show("mail-files", p)
}

func attachFile(c *call, d *desk) error {
	if !c.server.drafts.Add(c.person().ID, 1) {
		return admission.ErrBusy
	}
	defer c.server.drafts.Add(c.person().ID, -1)
	_, o, err := c.openLetter(d, c.param("m"))
	if err != nil {
		return err
	}
	form, err := o.asForm()
	if o.Close(); err != nil {
		return err
	}
	w := c.newWriting(form)
	defer w.close()
	return c.inSpace(func(c *call, at *location) error {
		name := c.field("file")
		file, err := at.tree.File(c.ctx, name, nil)
		if err != nil {
			return err
		}
		defer file.Close()
		body, err := file.Open(c.ctx, 0, file.Size)
		if err != nil {
			return err
		}
		defer func() { _ = body.Close() }()
		w.room -= file.Size
		w.added = []message.Attachment{
			{Name: path.Base(name), MediaType: mime.TypeByExtension(path.Ext(name)), Content: body},
		}
		if err := c.saveDraft(d, w); err != nil {
			return err
		}
		return c.leadTo(w.address("/write"))
	})
}

// keepAttachment replaces no file: a stranger has chosen its name.
func keepAttachment(c *call, d *desk) error {
	l, o, err := c.openLetter(d, c.param("m"))
	if err != nil {
		return err
	}
	defer o.Close()
	e, err := o.enclosureAt(c.position("part"))
	if err != nil {
		return err
	}
	return c.inSpace(func(c *call, at *location) error {
		there, err := at.tree.File(c.ctx, at.Path+e.Name, nil)
		if err == nil {
			there.Close()
			return files.ErrExists
		}
		if errors.Is(err, files.ErrNotFound) {
			err = at.tree.Put(c.ctx, files.Source{Path: at.Path + e.Name, Size: -1}, e.part.Decoded())
		}
		if err != nil {
			return err
		}
		return c.done("mail-kept", d.URL("/read", "m", l.Ref()))
	})
}
