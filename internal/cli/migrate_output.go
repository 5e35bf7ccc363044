package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/dustin/go-humanize"

	"grange/internal/migrate"
)

const (
	terminalProgressInterval = time.Second
	logProgressInterval      = 30 * time.Second
)

// migrationPrinter writes a run's findings to standard output, and its progress to standard error.
type migrationPrinter struct {
	a   *app
	run *migrate.Run

	mu          sync.Mutex
	line        progressLine
	lastWaiting time.Time
}

func (a *app) newMigrationPrinter(run *migrate.Run) *migrationPrinter {
	p := &migrationPrinter{a: a, run: run, line: progressLine{out: a.err, terminal: a.terminal}}
	run.Report = migrate.NewReport(p.finding)
	run.Target.Waiting = p.waiting
	return p
}

// during shows progress while work runs.
func (p *migrationPrinter) during(work func() error) error {
	if p.a.json {
		return work()
	}
	interval := logProgressInterval
	if p.a.terminal {
		interval = terminalProgressInterval
	}
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	done := make(chan error, 1)
	go func() { done <- work() }()
	for {
		select {
		case err := <-done:
			p.line.end()
			return err
		case <-ticker.C:
			p.progress(p.run.Summary().Tallies)
		}
	}
}

// progress shows the counts of the source that is being worked on.
func (p *migrationPrinter) progress(tallies []migrate.Tally) {
	if len(tallies) == 0 {
		return
	}
	source := tallies[len(tallies)-1].Source
	var counts []string
	var bytes int64
	for _, t := range tallies {
		if t.Source == source {
			counts = append(counts, humanize.Comma(t.Created+t.Updated+t.Removed+t.Unchanged)+" "+t.Kind)
			bytes += t.Bytes
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.line.print(fmt.Sprintf("%s: %s, %s", printable(source), strings.Join(counts, ", "), size(bytes)))
}

func (p *migrationPrinter) finding(f migrate.Finding) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.a.json {
		_ = json.NewEncoder(p.a.out).Encode(f) // the summary fails too, and that is reported
		return
	}
	p.line.end()
	subject := f.Source
	if f.Item != "" {
		subject += ": " + f.Item
	}
	fmt.Fprintln(p.a.out, printable(fmt.Sprintf("%s: %s: %s", f.Severity, subject, f.Reason)))
}

func (p *migrationPrinter) waiting(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.a.json || time.Since(p.lastWaiting) < logProgressInterval {
		return
	}
	p.lastWaiting = time.Now()
	p.line.end()
	fmt.Fprintln(p.a.err, "retrying: "+printable(err.Error()))
}

func (p *migrationPrinter) summary(s migrate.Summary) error {
	if p.a.json {
		return json.NewEncoder(p.a.out).Encode(s)
	}
	if len(s.Tallies) == 0 {
		return nil
	}
	return tabulated(p.a.out, func(w io.Writer) {
		changes := "CREATED\tUPDATED\tREMOVED\tUNCHANGED"
		switch p.run.Mode {
		case migrate.Preview:
			changes = "TO CREATE\tTO UPDATE\tTO REMOVE\tUNCHANGED"
		case migrate.Verify:
			changes = "EQUAL"
		case migrate.Apply:
		}
		fmt.Fprintf(w, "SOURCE\tKIND\t%s\tSIZE\n", changes)
		for _, t := range s.Tallies {
			fmt.Fprintf(w, "%s\t%s\t", printable(t.Source), t.Kind)
			if p.run.Mode != migrate.Verify {
				fmt.Fprintf(w, "%d\t%d\t%d\t", t.Created, t.Updated, t.Removed)
			}
			fmt.Fprintf(w, "%d\t%s\n", t.Unchanged, size(t.Bytes))
		}
	})
}

// printable escapes control characters, so that a name from a source can neither forge a line nor steer the terminal.
func printable(text string) string {
	var escaped strings.Builder
	for _, r := range text {
		if unicode.IsControl(r) {
			escaped.WriteString(strings.Trim(strconv.QuoteRune(r), "'"))
		} else {
			escaped.WriteRune(r)
		}
	}
	return escaped.String()
}
