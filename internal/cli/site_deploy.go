package cli

import (
	"cmp"
	"context"
	"crypto/md5" //nolint:gosec // it is what the store gives of its files, to compare with
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/netx/s3sign"
	"grange/internal/web/site"
	"grange/internal/web/static"
)

// deployOptions are what a person says of a deploy.
type deployOptions struct {
	into, message, to string
	keep              bool
}

func (a *app) siteDeployCommand() *cobra.Command {
	var o deployOptions
	c := &cobra.Command{
		Use: "deploy DIR [SITE]", Short: "Deploy a directory to a site atomically", Args: oneOrTwo("DIR", "SITE"),
		Long: `Deploy a directory to a site. Only changed files are uploaded, and visitors see
all changes at once. If the deploy fails, the site is unchanged. SITE is
optional if there is only one.

To deploy from another machine, give the site's URL with --to, and set
GRANGE_ACCESS_KEY and GRANGE_SECRET_KEY to a key that can write to its bucket.`,
	}
	c.Flags().StringVar(&o.into, "into", "", "deploy into this `FOLDER` of the site and leave the rest unchanged")
	c.Flags().BoolVar(&o.keep, "keep", false, "keep files that are missing from the directory")
	c.Flags().StringVar(&o.message, "message", "", "`TEXT` that describes the release")
	c.Flags().StringVar(&o.to, "to", "", "deploy to the site at `URL` with an access key")
	byNode := a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
		name, err := theSite(ctx, client, args)
		if err != nil {
			return err
		}
		there, err := client.SiteFiles(ctx, name)
		if err != nil {
			return err
		}
		return a.deploy(args[0], name, there, o, func(d *folder) (static.Deployed, error) {
			r, err := client.DeploySite(ctx, name, &d.plan, d.open)
			return static.Deployed{Number: r.Number, Files: r.Files, Changed: r.Changed, Deleted: r.Deleted}, err
		})
	})
	c.RunE = func(c *cobra.Command, args []string) error {
		if o.to == "" {
			return byNode(c, args)
		}
		return a.deployByKey(c.Context(), args, o)
	}
	return c
}

// deployByKey publishes by the site's own address.
func (a *app) deployByKey(ctx context.Context, args []string, o deployOptions) error {
	if len(args) > 1 {
		return usage("%s is too much: --to says which site", args[1])
	}
	client := &static.Client{Base: o.to, Signer: s3sign.Signer{
		AccessKey: cmp.Or(a.getenv("GRANGE_ACCESS_KEY"), a.getenv("AWS_ACCESS_KEY_ID")),
		SecretKey: cmp.Or(a.getenv("GRANGE_SECRET_KEY"), a.getenv("AWS_SECRET_ACCESS_KEY")),
		Region:    cmp.Or(a.getenv("AWS_REGION"), "grange"),
	}}
	if client.Signer.AccessKey == "" || client.Signer.SecretKey == "" {
		return usage("--to takes an access key: set GRANGE_ACCESS_KEY and GRANGE_SECRET_KEY")
	}
	files, err := client.Files(ctx)
	if err != nil {
		return err
	}
	there := make([]admin.SiteFile, len(files))
	for i, f := range files {
		there[i] = admin.SiteFile(f)
	}
	return a.deploy(args[0], o.to, there, o, func(d *folder) (static.Deployed, error) {
		return client.Deploy(ctx, &d.plan, d.open)
	})
}

// deploy sends what differs between a folder and what a site has, and tells what became of it.
func (a *app) deploy(
	dir, name string, there []admin.SiteFile, o deployOptions, send func(*folder) (static.Deployed, error),
) error {
	d, err := compareFolder(dir, strings.Trim(o.into, "/"), there, o.keep)
	if err != nil {
		return err
	}
	d.plan.Message = o.message
	if len(d.plan.Files)+len(d.plan.Deletes) == 0 {
		return a.show(d.plan, func(w io.Writer) { fmt.Fprintf(w, "%s is what %s is: nothing to do.\n", name, dir) })
	}
	d.progress = a.newSendProgress(d)
	r, err := send(d)
	d.progress.end()
	if err != nil {
		return err
	}
	return a.show(r, func(w io.Writer) {
		fmt.Fprintf(w, "%s is release %d: %s changed, %d deleted.\n", name, r.Number, counted(int64(r.Changed), "file"),
			r.Deleted)
	})
}

// folder is what has to be sent of a folder.
type folder struct {
	plan     site.Plan
	paths    []string // of the plan's files on this machine
	bytes    int64
	progress *sendProgress
}

// unwanted are names that lie in folders without anybody meaning to publish them.
var unwanted = []string{".git", ".DS_Store", "Thumbs.db", "desktop.ini"}

// compareFolder finds out in what a site differs from a folder, which becomes the folder into of it.
func compareFolder(dir, into string, there []admin.SiteFile, keep bool) (*folder, error) {
	info, err := os.Stat(dir)
	if err != nil {
		return nil, err
	}
	if !info.IsDir() {
		return nil, usage("%s is a file: name the folder that it is in", dir)
	}
	was := map[string]admin.SiteFile{}
	for _, f := range there {
		was[f.Path] = f
	}
	d := new(folder)
	err = filepath.WalkDir(dir, func(file string, e fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case slices.Contains(unwanted, e.Name()) && e.IsDir():
			return fs.SkipDir
		case e.IsDir() || slices.Contains(unwanted, e.Name()):
			return nil
		}
		rel, err := filepath.Rel(dir, file)
		if err != nil {
			return err
		}
		key := path.Join(into, filepath.ToSlash(rel))
		old := was[key]
		delete(was, key)
		return d.add(file, key, old)
	})
	if err != nil {
		return nil, err
	}
	for _, f := range there {
		if _, left := was[f.Path]; left && !keep && (into == "" || strings.HasPrefix(f.Path, into+"/")) {
			d.plan.Deletes = append(d.plan.Deletes, site.File{Path: f.Path, Was: f.ETag})
		}
	}
	return d, nil
}

// add takes a file into the plan unless the site has it.
func (d *folder) add(file, key string, old admin.SiteFile) error {
	info, err := os.Stat(file) // of what a link leads to
	if err != nil {
		return err
	}
	if !info.Mode().IsRegular() {
		return fmt.Errorf("%s is no plain file: take it out of the folder", file)
	}
	if old.Path != "" && old.Size == info.Size() {
		sum, err := sumOf(file)
		if err != nil || sum == old.ETag {
			return err
		}
	}
	d.plan.Files = append(d.plan.Files, site.File{Path: key, Size: info.Size(), Was: old.ETag})
	d.paths = append(d.paths, file)
	d.bytes += info.Size()
	return nil
}

func sumOf(file string) (string, error) {
	f, err := os.Open(file)
	if err != nil {
		return "", err
	}
	h := md5.New() //nolint:gosec // as above
	_, err = io.Copy(h, f)
	return hex.EncodeToString(h.Sum(nil)), errors.Join(err, f.Close())
}

func (d *folder) open(n int) (io.ReadCloser, error) {
	f, err := os.Open(d.paths[n])
	return &sending{f, d.progress}, err
}

type sending struct {
	*os.File
	progress *sendProgress
}

// Read implements io.Reader.
func (s *sending) Read(p []byte) (int, error) {
	n, err := s.File.Read(p)
	s.progress.add(int64(n))
	return n, err
}

// WriteTo would go round Read.
func (s *sending) WriteTo(w io.Writer) (int64, error) { return io.Copy(w, struct{ io.Reader }{s}) }

// sendProgress tells a person how much is sent.
type sendProgress struct {
	out      io.Writer // nil: nobody looks
	all, now int64
	files    int
	told     time.Time
}

func (a *app) newSendProgress(d *folder) *sendProgress {
	p := &sendProgress{all: d.bytes, files: len(d.paths), told: time.Now()}
	if f, ok := a.err.(*os.File); ok && isTerminal(f) && !a.json {
		p.out = a.err
	}
	return p
}

func (p *sendProgress) add(n int64) {
	p.now += n
	if p.out != nil && time.Since(p.told) > 200*time.Millisecond {
		p.told = time.Now()
		fmt.Fprintf(p.out, "\r%s: %s of %s \x1b[K", counted(int64(p.files), "file"), humanize.IBytes(uint64(p.now)),
			humanize.IBytes(uint64(p.all)))
	}
}

func (p *sendProgress) end() {
	if p.out != nil {
		fmt.Fprint(p.out, "\r\x1b[K")
	}
}
