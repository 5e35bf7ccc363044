package webmail

import (
	"errors"
	"mime"
	"path"

	"grange/internal/console/shell/spaces"
	"grange/internal/files"
	"grange/internal/lib/admission"
	"grange/internal/mail/message"
)

// picker leads through her files: to one that a draft gets, or with "part" to the folder that gets an attachment.
type picker struct {
	*desk
	Ref, Part string
	Owners    []spaces.Owner
	At        *spaces.Location // nil: she has not chosen a space yet
	files.Page
}

// Link is the address of the page for another folder. more is as for desk.URL.
func (p *picker) Link(space, folder string, more ...any) string {
	return p.URL("/files", append(more, "m", p.Ref, "as", asDraft, "part", p.Part, "space", space, "path", folder)...)
}

// inSpace opens the space that the query names.
func (c *request) inSpace(use func(*spaces.Location) error) error {
	return c.app.Spaces.With(c.Request, c.Param("space"), use)
}

func showPicker(c *request, d *desk) (err error) {
	p := &picker{desk: d, Ref: c.Param("m"), Part: c.Param("part")}
	if c.Param("space") == "" {
		p.Owners, err = c.app.Spaces.Owners(c.Request)
	} else {
		err = c.inSpace(func(at *spaces.Location) (err error) {
			p.At = at
			p.Page, err = at.Tree.List(c.Ctx, at.Path, c.Param("after"))
			return err
		})
	}
	if err != nil {
		return err
	}
	return c.Show("mail-files", p)
}

func attachFile(c *request, d *desk) error {
	if !c.app.drafts.Add(c.Person().ID, 1) {
		return admission.ErrBusy
	}
	defer c.app.drafts.Add(c.Person().ID, -1)
	_, o, err := c.openLetter(d, c.Param("m"))
	if err != nil {
		return err
	}
	form, err := o.asForm()
	if o.Close(); err != nil {
		return err
	}
	w := c.newWriting(form)
	defer w.close()
	return c.inSpace(func(at *spaces.Location) error {
		name := c.Field("file")
		file, err := at.Tree.File(c.Ctx, name, nil)
		if err != nil {
			return err
		}
		defer file.Close()
		body, err := file.Open(c.Ctx, 0, file.Size)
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
		return c.Redirect(w.address("/write"))
	})
}

// keepAttachment replaces no file: a stranger has chosen its name.
func keepAttachment(c *request, d *desk) error {
	l, o, err := c.openLetter(d, c.Param("m"))
	if err != nil {
		return err
	}
	defer o.Close()
	e, err := o.enclosureAt(c.OffsetParam("part"))
	if err != nil {
		return err
	}
	return c.inSpace(func(at *spaces.Location) error {
		there, err := at.Tree.File(c.Ctx, at.Path+e.Name, nil)
		if err == nil {
			there.Close()
			return files.ErrExists
		}
		if errors.Is(err, files.ErrNotFound) {
			err = at.Tree.Put(c.Ctx, files.Source{Path: at.Path + e.Name, Size: -1}, e.part.Decoded())
		}
		if err != nil {
			return err
		}
		return c.Done("mail-kept", d.URL("/read", "m", l.Ref()))
	})
}
