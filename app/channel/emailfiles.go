package channel

import (
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/mail/mailhtml"
)

// MaxIncludedFiles limits the files of other emails that one email includes.
const MaxIncludedFiles = 100

// ContentID returns the Content-ID with which the HTML of an email refers to a file.
func ContentID(file string) string { return file + "@tradepost" }

// FileIDs returns the distinct files that record IDs or results of [ContentID] name. It skips other text.
func FileIDs(texts []string) (ids []crm.RecordID) {
	for _, text := range texts {
		if id, err := crm.ParseRecordID(strings.TrimSuffix(text, ContentID(""))); err == nil && !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	return ids
}

// imageTypes cannot hold a script.
var imageTypes = []string{"image/png", "image/jpeg", "image/gif", "image/webp", "image/bmp"}

// LinkImages resolves the cid: URLs of an email's sanitized HTML, which give the name or the [ContentID] of one of its
// files. The result has only the second form, and no URL for anything but those images. shown has their IDs.
func LinkImages(html string, files []api.Attachment) (_ string, shown map[string]bool) {
	shown = map[string]bool{}
	return mailhtml.MapContentIDs(html, func(id string) string {
		for _, f := range files {
			if (id == f.Name || id == ContentID(f.ID)) && slices.Contains(imageTypes, f.Type) {
				shown[f.ID] = true
				return ContentID(f.ID)
			}
		}
		return ""
	}), shown
}
