package userdata

import (
	"archive/zip"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"time"
)

// DownloadDuty is a DownloadFunc, LeftOut or NotApplicable.
type DownloadDuty interface{ answersDownload() }

// DownloadFunc adds a person's data of one kind to her archive.
type DownloadFunc func(context.Context, *Archive) error

func (DownloadFunc) answersDownload()  {}
func (LeftOut) answersDownload()       {}
func (NotApplicable) answersDownload() {}

// NeedsOwnLogin is why an archive without Keys lacks sealed data.
const NeedsOwnLogin = `encrypted with your key; log in with your password, and download "My data"`

// Archive is a person's download while it is written.
type Archive struct {
	Owner Owner
	// Keys are her private keys; nil if an operator asks, or her session does not open them.
	Keys [][]byte
	Now  time.Time
	ZIP  *zip.Writer

	omitted []Omission
}

// Create begins a compressed file, which is valid until the next one.
func (a *Archive) Create(name string) (io.Writer, error) {
	file, err := a.ZIP.CreateHeader(&zip.FileHeader{Name: name, Method: zip.Deflate, Modified: a.Now})
	if err != nil {
		return nil, fmt.Errorf("add %s: %w", name, err)
	}
	return file, nil
}

// Add adds a file, unless it would be empty.
func (a *Archive) Add(name string, content []byte) error {
	if len(content) == 0 {
		return nil
	}
	file, err := a.Create(name)
	if err == nil {
		_, err = file.Write(content)
	}
	return err
}

// AddJSON adds a value as a JSON file, unless it is nil.
func (a *Archive) AddJSON(name string, value any) error {
	text, err := json.MarshalIndent(value, "", "  ")
	if err != nil || string(text) == "null" {
		return err
	}
	return a.Add(name, append(text, '\n'))
}

// LeaveOut names something in not-exported.txt.
func (a *Archive) LeaveOut(what, reason string) {
	a.omitted = append(a.omitted, Omission{Title: what, Reason: reason})
}

// Download fills and closes an archive. After an error the ZIP file has no directory, so it does not look complete.
func (all Kinds) Download(ctx context.Context, a *Archive) error {
	for i := range all {
		if add, ok := all[i].Download.(DownloadFunc); ok {
			if err := add(ctx, a); err != nil {
				return fmt.Errorf("export the %s data of %s: %w", all[i].Name, a.Owner.Name, err)
			}
		}
	}
	text := []byte("This archive does not contain:\n\n")
	for _, o := range slices.Concat(a.omitted, all.omissions(func(k *Kind) any { return k.Download })) {
		text = fmt.Appendf(text, "- %s\n", o)
	}
	if err := a.Add("not-exported.txt", text); err != nil {
		return err
	}
	return a.ZIP.Close()
}
