package files

import (
	"strings"

	"grange/internal/console/shell"
	"grange/internal/console/shell/spaces"
)

// viewerLanguageParam is the language of the PDF viewer. The content origin has no session that could tell it.
const viewerLanguageParam = "viewer-language"

func isPDF(path string) bool { return shell.PreviewOf(path).Kind == "pdf" }

// pdfViewerURL is the address of the viewer for a file's address at the content origin.
func (c *request) pdfViewerURL(file string) string {
	return file + "&" + renderParam + "=1&" + viewerLanguageParam + "=" + c.Language.Code
}

// sendPDFViewer answers renderParam for a PDF file, with a page that has nothing of the file but its name. The sandbox
// gives the page no origin. It can load only the console's assets, and fetch only from those and the content origin.
func (c *request) sendPDFViewer(at *spaces.Location) error {
	if language := c.Languages.Find(c.Param(viewerLanguageParam)); language != nil {
		c.Language = language
	}
	query := c.HTTP.URL.Query()
	query.Del(renderParam)
	query.Del(viewerLanguageParam)
	page, err := c.RenderAlone("pdf-viewer", struct{ Name, File string }{at.Name(), "?" + query.Encode()})
	if err != nil {
		return err
	}
	assets := c.BaseURL + "/assets/"
	c.DescribeContent(at.Name(), shell.PreviewOf(at.Path))
	c.Writer.Header().Set("Content-Security-Policy", strings.Join([]string{
		"default-src 'none'", "script-src " + assets + " 'wasm-unsafe-eval'", "worker-src blob: " + assets,
		"style-src " + assets, "connect-src " + assets + " " + c.ContentURL, "img-src blob: data:", "font-src data:",
		"sandbox allow-scripts",
	}, "; "))
	return c.Send("text/html; charset=utf-8", page)
}

// allowPDFViewer lets the viewer, which has no origin, read a file in ranges. The address is the only credential here,
// so this shows nobody more than a plain request does.
func (c *request) allowPDFViewer() {
	h := c.Writer.Header()
	h.Set("Access-Control-Allow-Origin", "*")
	h.Set("Access-Control-Expose-Headers", "Accept-Ranges, Content-Range")
}
