package mailparse

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/internal/mail"
)

const (
	maxImages = 50
	// maxHTMLWithImages is the size in bytes of the largest HTML part that keeps its embedded images.
	maxHTMLWithImages = 256 << 10
)

var imageFormats = []string{"png", "jpeg", "gif", "webp"}

// ExtractImages replaces the data URLs of images in src attributes with cid: URLs, and appends the images to the given
// ones, up to 50 in all. It takes linear time, and does not modify html.
func ExtractImages(html []byte, images []mail.Attachment) ([]byte, []mail.Attachment) {
	const attribute, scheme = ` src="`, "data:image/"
	var kept [][]byte
	for at := 0; len(images) < maxImages; {
		i := bytes.Index(html[at:], []byte(scheme))
		if i < 0 {
			break
		}
		start := at + i - len(attribute)
		at += i + len(scheme)
		if start < 0 || html[start] > ' ' || !bytes.EqualFold(html[start+1:][:4], []byte("src=")) {
			continue
		}
		quote := html[start+len(attribute)-1:][:1]
		if !bytes.ContainsAny(quote, `"'`) {
			continue
		}
		url, rest, _ := bytes.Cut(html[at:], quote)
		format, encoded, ok := bytes.Cut(url, []byte(";base64,"))
		if !ok || !slices.Contains(imageFormats, string(format)) {
			continue
		}
		if data, err := decodeBase64(encoded); err == nil {
			name := fmt.Sprintf("image-%d.%s", len(images)+1, format)
			id := fmt.Sprintf("%.16x@embedded", sha256.Sum256(data))
			images = append(images, mail.Attachment{Name: name, Type: "image/" + string(format), Data: data, ContentID: id})
			kept, html, at = append(kept, html[:start], []byte(attribute+"cid:"+id+`"`)), rest, 0
		}
	}
	if kept == nil {
		return html, images
	}
	return slices.Concat(append(kept, html)...), images
}
