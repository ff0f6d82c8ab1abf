package httpapi

import (
	"net/http"
	"path/filepath"
	"strings"
)

// pictures are the types that a browser may show in a page: none of them can hold a script.
var pictures = map[string]bool{"image/png": true, "image/jpeg": true, "image/gif": true, "image/webp": true, "image/bmp": true}

// containers are formats that look like another one from outside, by the ends of their names. A name
// only tells them apart: what is no ZIP file is no .docx either.
var containers = map[string][2]string{
	".docx": {"application/zip", "application/vnd.openxmlformats-officedocument.wordprocessingml.document"},
	".xlsx": {"application/zip", "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet"},
	".pptx": {"application/zip", "application/vnd.openxmlformats-officedocument.presentationml.presentation"},
	".odt":  {"application/zip", "application/vnd.oasis.opendocument.text"},
	".ods":  {"application/zip", "application/vnd.oasis.opendocument.spreadsheet"},
	".csv":  {"text/plain", "text/csv"},
	".ics":  {"text/plain", "text/calendar"},
	".vcf":  {"text/plain", "text/vcard"},
	".eml":  {"text/plain", "message/rfc822"},
}

// typeOf returns the media type of a file by its content.
func typeOf(name string, content []byte) string {
	kind, _, _ := strings.Cut(http.DetectContentType(content), ";")
	if c := containers[strings.ToLower(filepath.Ext(name))]; c[0] == kind {
		return c[1]
	}
	return kind
}
