package association

import (
	"slices"

	"grange/internal/association"
	"grange/internal/console/shell"
	"grange/internal/store/access"
)

// maxPreviewLines is how many lines of a member list its preview shows.
const maxPreviewLines = 500

type registerPreview struct {
	*association.RegisterImport
	Form  *shell.TableForm
	Shown []association.LineEffect
	More  int
}

func receiveRegister(c *request, a *affairs) (association.RegisterFile, error) {
	if err := a.service.May(c.Actor(), access.AssociationKeepRegister); err != nil {
		return association.RegisterFile{}, err
	}
	content, err := c.ReceiveTable()
	return association.RegisterFile{Content: content, Choices: c.TableChoices()}, err
}

// previewRegister shows what a file would do, and imports it once the officer has seen exactly that.
func previewRegister(c *request, a *affairs) error {
	file, err := receiveRegister(c, a)
	if err != nil {
		return err
	}
	preview, err := a.service.PreviewRegister(c.Ctx, c.Actor(), file)
	if err != nil {
		return err
	}
	if preview.Problem == nil && c.TableWasShown(preview.Table) {
		if err := a.service.ApplyPreview(c.Ctx, c.Actor(), preview); err != nil {
			return err
		}
		return showRegisterAfter(c, a, preview)
	}
	page := &registerPreview{RegisterImport: preview, Form: c.NewTableForm(preview.Table, preview.Problem)}
	// What changes comes first, so that a long list does not hide it.
	for _, unchanged := range []bool{false, true} {
		page.Shown = append(page.Shown, slices.DeleteFunc(slices.Clone(preview.Lines), func(l association.LineEffect) bool {
			return (l.Effect == association.PartyUnchanged) != unchanged
		})...)
	}
	page.More = max(0, len(page.Shown)-maxPreviewLines)
	page.Shown = page.Shown[:len(page.Shown)-page.More]
	return c.Show("register-import", page)
}

// importRegister imports without a preview, as the command line does, and tells afterwards what was left out.
func importRegister(c *request, a *affairs) error {
	file, err := receiveRegister(c, a)
	if err != nil {
		return err
	}
	done, err := a.service.ImportRegister(c.Ctx, c.Actor(), file)
	if err != nil {
		return err
	}
	done.Notes = append(done.Notes, done.Table.Notes()...)
	return showRegisterAfter(c, a, done)
}
