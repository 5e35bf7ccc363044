// Package pdftest reads PDF files back for tests, with Poppler: a reader that nobody here wrote.
package pdftest

import (
	"bytes"
	"os/exec"
	"strings"
	"testing"

	"grange/internal/lib/systemtest"
)

// Text returns the words of a file, with one space between them. The test fails if Poppler finds a fault in the file.
func Text(t testing.TB, file []byte) string {
	t.Helper()
	systemtest.RequireProgram(t, "pdftotext")
	var faults bytes.Buffer
	cmd := exec.CommandContext(t.Context(), "pdftotext", "-layout", "-enc", "UTF-8", "-", "-")
	cmd.Stdin, cmd.Stderr = bytes.NewReader(file), &faults
	text, err := cmd.Output()
	if err != nil || faults.Len() > 0 {
		t.Fatalf("pdftotext: %v: %s", err, &faults)
	}
	return strings.Join(strings.Fields(string(text)), " ")
}
