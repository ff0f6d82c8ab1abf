package email

import (
	"bytes"
	"encoding/base64"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/app/channel"
)

func TestFitBody(t *testing.T) {
	image := make([]byte, 100_000)
	rand.NewChaCha8([32]byte{}).Read(image)
	noise, long := base64.StdEncoding.EncodeToString(image), strings.Repeat("word ", 40_000)+"end"
	const icon = `<img src="data:image/png;base64,AAAA">`
	for name, c := range map[string]struct{ text, html, wantText, wantHTML, wantNote string }{
		"short":             {"Hi", icon, "Hi", icon, ""},
		"long text":         {long, "", long, "", ""},
		"unseen markup":     {"Hi", "<!--" + noise + `--><p class="MsoNormal">Hi<o:p></o:p></p>`, "Hi", "<p>Hi</p>", ""},
		"control character": {"Hi", "<p>Hi&#1;</p>", "Hi", "<p>Hi</p>", ""},
		"long twice":        {long, "<p>" + long + "</p>", long, "", noteUnformatted},
		"stub":              {"See HTML", strings.Repeat("<b></b>", 9000) + long, "See HTML\n\n" + long, "", noteUnformatted},
		"too long":          {strings.Repeat("東", channel.MaxBody), "", strings.Repeat("東", channel.MaxBody/3), "", noteCut},
	} {
		if b := fitBody(c.text, c.html); b.text != c.wantText || b.html != c.wantHTML || b.note != c.wantNote || b.images != nil {
			t.Errorf("%s: got %d bytes of text, HTML %.60q, note %q and %d images", name, len(b.text), b.html, b.note, len(b.images))
		}
	}
	// A character of base64 holds six bits.
	if b := fitBody(noise, ""); b.note != noteCut || len(b.text) < channel.MaxCompressedBody || len(b.text)*6/8 > channel.MaxCompressedBody {
		t.Errorf("random text: got %d bytes and note %q", len(b.text), b.note)
	}
	b := fitBody("Hi", `<img alt="Plan" src="data:image/png;base64,`+noise+`">Hi`)
	if len(b.images) != 1 || b.html != `<img alt="Plan" src="cid:`+b.images[0].ContentID+`">Hi` || b.note != "" ||
		!bytes.Equal(b.images[0].Data, image) {
		t.Errorf("large image: got HTML %.60q, note %q and %d images", b.html, b.note, len(b.images))
	}
}
