package cli

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"grange/internal/lib/seal"
	"grange/internal/lib/textfile"
)

// checkedSuffix follows the name of a key file in that of the file which lists the keys whose paper copy was checked.
const checkedSuffix = ".paper-checked"

func (a *app) keyFileCommand() *cobra.Command {
	c := group("keyfile", "Back up the encryption key file on paper and restore it",
		&cobra.Command{
			Use: "paper [FILE]", Short: "Print a paper backup of the key file", Args: optional("FILE"),
			Long: `Print a paper backup of the key file. FILE defaults to this node's
encryption_key_file. Protect the output as you would the file.`,
			RunE: func(_ *cobra.Command, args []string) error { return a.printPaper(args) },
		},
		&cobra.Command{
			Use: "check [FILE]", Short: "Verify a paper backup against the key file", Args: optional("FILE"),
			RunE: func(_ *cobra.Command, args []string) error { return a.checkPaper(args) },
		},
		&cobra.Command{
			Use: "restore FILE", Short: "Recreate the key file from a paper backup", Args: exactly("FILE"),
			Long: `Type in a paper backup and write the key file. Each line has a checksum; at a
terminal, a mistyped line is requested again. FILE must not exist. It gets the
same owner as the data directory, or else as its parent directory.`,
			RunE: func(_ *cobra.Command, args []string) error { return a.restoreKeyFile(args[0]) },
		})
	c.PersistentFlags().StringVar(&a.dataDir, "data-dir", "", "take the file's owner from the data directory `DIR`")
	return c
}

// readKeyFile reads the file that is named, or else this node's.
func (a *app) readKeyFile(args []string) (path string, ring *seal.Ring, err error) {
	if len(args) == 0 {
		l, err := a.settings()
		if err != nil {
			return "", nil, err
		}
		if l.EncryptionKeyFile == "" {
			return "", nil, usage("encryption_key_file is not set: name the file, or make one with \"grange setup\"")
		}
		args = []string{l.EncryptionKeyFile}
	}
	text, err := textfile.ReadSecret(args[0])
	if err == nil {
		ring, err = seal.ParseRing(text)
	}
	if err != nil {
		return "", nil, fmt.Errorf("read the key file: %w", err)
	}
	return args[0], ring, nil
}

func (a *app) printPaper(args []string) error {
	_, ring, err := a.readKeyFile(args)
	if err != nil {
		return err
	}
	return a.show(map[string]any{"keys": ring.Paper()}, func(w io.Writer) { writePaper(w, ring) })
}

func writePaper(w io.Writer, ring *seal.Ring) {
	fmt.Fprint(w, "# Grange encryption keys. Keep this sheet away from the machines.\n"+
		"# \"grange keyfile restore FILE\" makes the key file from it.\n")
	for i, lines := range ring.Paper() {
		fmt.Fprintf(w, "\n# Key %s\n%s\n", ring.IDs()[i], strings.Join(lines, "\n"))
	}
}

func (a *app) checkPaper(args []string) error {
	path, ring, err := a.readKeyFile(args)
	if err != nil {
		return err
	}
	if err := a.comparePaper(bufio.NewReader(a.in), path, ring); err != nil {
		return err
	}
	return a.show(map[string]bool{"ok": true}, func(w io.Writer) { fmt.Fprintln(w, "The paper copy is right.") })
}

// comparePaper reads a paper copy, and notes beside the key file that it has all of its keys.
func (a *app) comparePaper(in *bufio.Reader, path string, ring *seal.Ring) error {
	typed, err := a.readPaper(in, len(ring.IDs()))
	if err != nil {
		return err
	}
	var ids []string
	for _, key := range ring.IDs() {
		if !slices.Contains(typed.IDs(), key) {
			return fmt.Errorf("the paper lacks the key %s of %s: print a new one with \"grange keyfile paper\"", key, path)
		}
		ids = append(ids, key.String())
	}
	list := []byte(strings.Join(ids, "\n") + "\n")
	if err := writeDurably(path+checkedSuffix, list, 0o644, nil, os.Rename); err != nil {
		fmt.Fprintf(a.err, "WARNING: \"grange setup\" will not know that the paper was checked: %v\n", err)
	}
	return nil
}

// isOnPaper reports whether the paper copy of every key was checked on this machine.
func isOnPaper(path string, ring *seal.Ring) bool {
	checked, err := textfile.Read(path + checkedSuffix)
	return err == nil && !slices.ContainsFunc(ring.IDs(), func(key seal.KeyID) bool {
		return !strings.Contains(string(checked), key.String())
	})
}

func (a *app) restoreKeyFile(path string) error {
	if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
		return usage("%s exists, and is not overwritten: \"grange keyfile check\" compares it with the paper", path)
	}
	ring, err := a.readPaper(bufio.NewReader(a.in), seal.RingMax)
	if err != nil {
		return err
	}
	dataDir := ""
	if l, err := a.settings(); err == nil {
		dataDir = l.DataDir
	}
	if err := createSecretFile(path, ring.FileText(), dataDir); err != nil {
		return err
	}
	return a.show(map[string]any{"file": path, "keys": len(ring.IDs())}, func(w io.Writer) {
		fmt.Fprintf(w, "Wrote %s with %s; the first is %s.\n", path, counted(int64(len(ring.IDs())), "key"), ring.WriteKey())
	})
}

var skippedPaperLine = regexp.MustCompile(`^\s*(#|$)`)

// readPaper reads keys until the input ends. At a terminal an empty line ends it too, and so does the last of maxKeys.
func (a *app) readPaper(in *bufio.Reader, maxKeys int) (*seal.Ring, error) {
	if !a.terminal {
		text, err := textfile.ReadAll(in)
		if err != nil {
			return nil, fmt.Errorf("read the paper copy: %w", err)
		}
		in = bufio.NewReader(strings.NewReader(string(text)))
		maxKeys = seal.RingMax
	}
	var keys []seal.Key
	for len(keys) < maxKeys {
		data, err := a.readPaperLines(in, len(keys)+1)
		if err == nil && len(data) == 0 && len(keys) > 0 {
			break
		}
		var key seal.Key
		if err == nil {
			key, err = seal.KeyFromPaper(data)
		}
		if err != nil {
			return nil, fmt.Errorf("key %d: %w", len(keys)+1, err)
		}
		if !slices.Contains(keys, key) {
			keys = append(keys, key)
		}
	}
	return seal.NewRing(keys[0], keys[1:]...), nil
}

// readPaperLines returns the bytes of one key's lines, as far as the input has them.
func (a *app) readPaperLines(in *bufio.Reader, key int) (data []byte, err error) {
	for number := 1; number <= seal.PaperLines; {
		if a.terminal && key > 1 && number == 1 {
			fmt.Fprintf(a.err, "Key %d, line 1 (empty: there is no other key): ", key)
		} else if a.terminal {
			fmt.Fprintf(a.err, "Key %d, line %d: ", key, number)
		}
		line, ended := in.ReadString('\n')
		if skippedPaperLine.MatchString(line) {
			if ended != nil || a.terminal && number == 1 && strings.TrimSpace(line) == "" {
				return data, nil //nolint:nilerr // the caller counts the lines
			}
			continue
		}
		part, err := seal.ParsePaperLine(number, line)
		if err != nil && (!a.terminal || ended != nil) {
			return nil, err
		}
		if err != nil {
			fmt.Fprintf(a.err, "No: %v. Type it again.\n", err)
			continue
		}
		data = append(data, part...)
		number++
	}
	return data, nil
}
