package website

import (
	"path"
	"strings"
)

const (
	odfTypePrefix = "application/vnd.oasis.opendocument."
	officeOpenXML = "application/vnd.openxmlformats-officedocument."
)

// types are the media types of files by their endings: those of the web, of cameras and of office programs, whatever
// the machine knows of others.
var types = map[string]string{
	".html": "text/html; charset=utf-8", ".htm": "text/html; charset=utf-8", ".xhtml": "application/xhtml+xml",
	".css": "text/css; charset=utf-8", ".js": "text/javascript; charset=utf-8", ".mjs": "text/javascript; charset=utf-8",
	".json": "application/json", ".map": "application/json", ".jsonld": "application/ld+json",
	".webmanifest": "application/manifest+json", ".wasm": "application/wasm",
	".txt": "text/plain; charset=utf-8", ".md": "text/markdown; charset=utf-8", ".csv": "text/csv; charset=utf-8",
	".xml": "application/xml", ".rss": "application/rss+xml", ".atom": "application/atom+xml",
	".ics": "text/calendar; charset=utf-8", ".vcf": "text/vcard; charset=utf-8", ".pdf": "application/pdf",
	".svg": "image/svg+xml", ".png": "image/png", ".jpg": "image/jpeg", ".jpeg": "image/jpeg", ".gif": "image/gif",
	".webp": "image/webp", ".avif": "image/avif", ".ico": "image/x-icon", ".bmp": "image/bmp",
	".woff": "font/woff", ".woff2": "font/woff2", ".ttf": "font/ttf", ".otf": "font/otf",
	".mp4": "video/mp4", ".webm": "video/webm", ".ogv": "video/ogg", ".mov": "video/quicktime",
	".mp3": "audio/mpeg", ".ogg": "audio/ogg", ".opus": "audio/ogg", ".flac": "audio/flac", ".wav": "audio/wav",
	".m4a": "audio/mp4", ".vtt": "text/vtt; charset=utf-8",
	".zip": "application/zip", ".gz": "application/gzip", ".epub": "application/epub+zip",
	".heic": "image/heic", ".heif": "image/heif", ".tif": "image/tiff", ".tiff": "image/tiff", ".dng": "image/x-adobe-dng",
	".m4v": "video/mp4", ".3gp": "video/3gpp", ".mkv": "video/x-matroska", ".avi": "video/x-msvideo",
	".mpg": "video/mpeg", ".mpeg": "video/mpeg", ".aac": "audio/aac", ".amr": "audio/amr", ".rtf": "application/rtf",
	".odt": odfTypePrefix + "text", ".ods": odfTypePrefix + "spreadsheet", ".odp": odfTypePrefix + "presentation",
	".odg": odfTypePrefix + "graphics", ".docx": officeOpenXML + "wordprocessingml.document",
	".xlsx": officeOpenXML + "spreadsheetml.sheet", ".pptx": officeOpenXML + "presentationml.presentation",
	".doc": "application/msword", ".xls": "application/vnd.ms-excel", ".ppt": "application/vnd.ms-powerpoint",
}

// TypeOf is the media type of a file by the ending of its name. What is not known is bytes, which browsers download.
func TypeOf(name string) string {
	if t, ok := types[strings.ToLower(path.Ext(name))]; ok {
		return t
	}
	return "application/octet-stream"
}
