package archive

import (
	"archive/tar"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"strconv"
	"strings"

	"grange/internal/association"
	"grange/internal/association/books"
	"grange/internal/identity/people"
	"grange/internal/lib/table"
)

// exporter writes one export. It holds one financial year in memory at a time.
type exporter struct {
	service *association.Service
	by      people.Actor
	out     *tar.Writer
	omitted strings.Builder
	written map[string]bool // paths of documents
}

// Export writes all files as a tar stream, which is empty if the affairs were never used. RecordsFile comes in several
// parts with that one name, which the reader joins.
func Export(ctx context.Context, s *association.Service, by people.Actor, w io.Writer) error {
	if by.Person != "" {
		return association.ErrDenied
	}
	e := &exporter{service: s, by: by, out: tar.NewWriter(w), written: map[string]bool{}}
	if _, err := s.Catalog.Read(ctx); err != nil {
		return fmt.Errorf("read the catalog: %w", err)
	}
	used, err := s.Used(ctx)
	if err == nil {
		err = e.exportSettings(ctx)
	}
	if err == nil && used {
		err = e.exportAffairs(ctx)
	}
	if err == nil && e.omitted.Len() > 0 {
		err = e.writeFile(OmittedFile, []byte(e.omitted.String()))
	}
	if err != nil {
		return fmt.Errorf("export the association's affairs: %w", err)
	}
	return e.out.Close()
}

func (e *exporter) exportAffairs(ctx context.Context) error {
	before, err := e.revision(ctx)
	for _, part := range []func(context.Context) error{e.exportRegister, e.exportBooks} {
		if err == nil {
			err = part(ctx)
		}
	}
	if err != nil {
		return err
	}
	if after, err := e.revision(ctx); err != nil {
		return err
	} else if after != before {
		e.omit("register and books", "they changed during the export, and may not fit together: export again")
	}
	if err := e.exportNotes(ctx); err != nil {
		return err
	}
	return e.exportVotes(ctx)
}

func (e *exporter) revision(ctx context.Context) (revision uint64, err error) {
	err = e.service.View(ctx, association.Affairs, func(t *association.Step) error {
		revision = t.RootRevision()
		return nil
	})
	return revision, err
}

func (e *exporter) omit(item, reason string) {
	fmt.Fprintf(&e.omitted, "%s\t%s\n", strings.Join(strings.Fields(item), " "), reason)
}

func (e *exporter) writeHeader(name string, size int64) error {
	return e.out.WriteHeader(&tar.Header{Name: name, Size: size, Mode: 0o600, ModTime: e.service.Now()})
}

func (e *exporter) writeFile(name string, content []byte) error {
	if err := e.writeHeader(name, int64(len(content))); err != nil {
		return err
	}
	_, err := e.out.Write(content)
	return err
}

// writeTable writes nothing if there are no rows.
func (e *exporter) writeTable(name, header string, rows [][]string) error {
	if len(rows) == 0 {
		return nil
	}
	var file bytes.Buffer
	if err := table.Write(&file, table.Plain, append([][]string{strings.Fields(header)}, rows...)); err != nil {
		return err
	}
	return e.writeFile(name, file.Bytes())
}

// writeDocument returns the document's path, or "" for nil.
func (e *exporter) writeDocument(ctx context.Context, d *association.Document) (string, error) {
	if d == nil {
		return "", nil
	}
	name := DocumentPath(*d)
	if e.written[name] {
		return name, nil
	}
	e.written[name] = true
	o, err := e.service.OpenDocument(ctx, d.ID)
	if errors.Is(err, association.ErrNotFound) {
		e.omit("document "+d.Name, "it is missing in the cluster")
		return "", nil
	} else if err != nil {
		return "", fmt.Errorf("open document %s: %w", d.ID, err)
	}
	defer o.Close()
	body, err := o.Open(ctx, 0, o.Size)
	if err != nil {
		return "", fmt.Errorf("read document %s: %w", d.ID, err)
	}
	defer func() { _ = body.Close() }()
	if err := e.writeHeader(name, o.Size); err != nil {
		return "", err
	}
	_, err = io.Copy(e.out, body)
	return name, err
}

// personName returns "" for somebody who was erased.
func (e *exporter) personName(id string) (string, error) {
	p, err := people.Snapshot{View: e.service.Catalog.View()}.Person(id)
	if errors.Is(err, people.ErrNotFound) || err == nil && p.State == people.Erased {
		return "", nil
	} else if err != nil {
		return "", err
	}
	return p.Name, nil
}

// groupName returns "" for a group that was deleted.
func (e *exporter) groupName(id string) (string, error) {
	g, err := people.Snapshot{View: e.service.Catalog.View()}.Group(id)
	if errors.Is(err, people.ErrNotFound) {
		return "", nil
	} else if err != nil {
		return "", err
	}
	return g.Name, nil
}

// writeRecords adds a part to RecordsFile, after the documents that the records refer to.
func (e *exporter) writeRecords(ctx context.Context, records []Record) (failure error) {
	noting := func(find func(string) (string, error)) func(string) string {
		return func(id string) string {
			name, err := find(id)
			failure = errors.Join(failure, err)
			return name
		}
	}
	var part bytes.Buffer
	for _, record := range records {
		for _, d := range record.Documents() {
			if _, err := e.writeDocument(ctx, &d); err != nil {
				return err
			}
		}
		named := record.Translated(noting(e.personName), noting(e.groupName))
		if err := errors.Join(failure, json.NewEncoder(&part).Encode(named)); err != nil {
			return err
		}
	}
	if part.Len() == 0 {
		return nil
	}
	return e.writeFile(RecordsFile, part.Bytes())
}

func (e *exporter) exportSettings(ctx context.Context) error {
	if has, err := e.service.HasSettings(); err != nil || !has {
		return err
	}
	settings, err := e.service.Settings()
	if err != nil {
		return err
	}
	return e.writeRecords(ctx, []Record{{Settings: settings}})
}

func (e *exporter) exportRegister(ctx context.Context) error {
	parties, err := e.service.Register(ctx, e.by)
	if err != nil || len(parties) == 0 {
		return err
	}
	var records []Record
	var dues [][]string
	for _, p := range parties {
		records = append(records, Record{Party: p})
		for _, paid := range p.Payments {
			kind := cmp.Or(string(paid.Status), "gift")
			dues = append(dues, []string{
				p.ID, p.Name, paid.ID, kind, string(paid.Day), paid.Amount.String(), string(paid.Until),
			})
		}
	}
	var register bytes.Buffer
	if err := e.service.ExportCSV(ctx, e.by, &register, table.Plain); err != nil {
		return err
	}
	return cmp.Or(e.writeFile("register.csv", register.Bytes()),
		e.writeTable("dues.csv", "reference name receipt kind date amount paid_until", dues), e.writeRecords(ctx, records))
}

func (e *exporter) exportBooks(ctx context.Context) error {
	b := books.For(e.service, e.by)
	years, err := b.Years(ctx)
	if err != nil {
		return err
	}
	for _, name := range years {
		report, err := b.Report(ctx, name)
		if err == nil {
			err = e.exportYear(ctx, b, report)
		}
		if err != nil {
			return fmt.Errorf("year %d: %w", name, err)
		}
	}
	return nil
}

func (e *exporter) exportYear(ctx context.Context, b books.Books, y *books.Report) error {
	folder := path.Join("books", strconv.Itoa(y.Name))
	records := []Record{{Year: &YearRecord{Name: y.Name, First: y.First, Last: y.Last, Limits: y.Limits()}}}
	var receipts [][]string
	for _, entry := range y.Entries {
		records = append(records, Record{Entry: entry})
		for _, d := range entry.Documents {
			receipts = append(receipts, []string{entry.Number, d.Name, DocumentPath(d.Document)})
		}
	}
	if y.Closed != nil {
		records = append(records, Record{Closing: &ClosingRecord{Year: y.Name, Entries: y.Count, Closing: *y.Closed}})
		for _, d := range y.Closed.Documents {
			receipts = append(receipts, []string{"closing", d.Name, DocumentPath(d)})
		}
	}
	for _, format := range []books.Format{books.Entries, books.CSV, books.FEC, books.Hledger} {
		file, err := b.Render(y, format)
		if err == nil {
			err = e.writeFile(path.Join(folder, file.Name), file.Bytes())
		}
		if err != nil {
			return err
		}
	}
	if err := e.writeTable(path.Join(folder, "receipts.csv"), "entry name file", receipts); err != nil {
		return err
	}
	return e.writeRecords(ctx, records)
}
