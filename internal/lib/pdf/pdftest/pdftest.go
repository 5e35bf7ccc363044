// Package pdftest reads PDF files back for tests, with Poppler: a reader that nobody here wrote.
package pdftest

import (
	"bytes"
	"os/exec"
	"strings"
	"testing"
)

// Text returns the words of a file, with one space between them. The test fails if Poppler finds a fault in the file.
func Text(t testing.TB, file []byte) string {
	t.Helper()
	if _, err := exec.LookPath("pdftotext"); err != nil {
		t.Skip("pdftotext is missing: run scripts/test-deps")
	}
	var faults bytes.Buffer
	cmd := exec.CommandContext(t.Context(), "pdftotext", "-layout", "-enc", "UTF-8", "-", "-")
	cmd.Stdin, cmd.Stderr = bytes.NewReader(file), &faults
	text, err := cmd.Output()
	if err != nil || faults.Len() > 0 {
		t.Fatalf("pdftotext: %v: %s", err, &faults)
	}
	return strings.Join(strings.Fields(string(text)), " ")
}
