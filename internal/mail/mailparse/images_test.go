package mailparse

import (
	"bytes"
	"strings"
	"testing"
)

func TestParse_LargeEmbeddedImage(t *testing.T) {
	const lines = maxBodyBytes / 4
	url := "data:image/png;base64," + strings.Repeat("YWJj\r\n", lines)
	m := Parse([]byte("Content-Type: text/html\n\n" + `Before <img src="` + url + `"><img SRC='` + url + `'> after`))
	if m.Problem != "" || !strings.HasSuffix(m.Text, "after") || len(m.Images) != 2 {
		t.Fatalf("got problem %q, HTML %.60q, text %.60q and %d images", m.Problem, m.HTML, m.Text, len(m.Images))
	}
	if img := `<img src="cid:` + m.Images[0].ContentID + `">`; m.HTML != "Before "+img+img+" after" {
		t.Errorf("got HTML %.200q, want it to refer to the images", m.HTML)
	}
	for _, image := range m.Images {
		if !bytes.Equal(image.Data, bytes.Repeat([]byte("abc"), lines)) {
			t.Errorf("%s is damaged", image.Name)
		}
	}
}

func TestExtractImages_KeepsOtherContent(t *testing.T) {
	for _, html := range []string{
		"data:image/png;base64,AAAA", `<a href="data:image/png;base64,AAAA">`, `<img src="data:image/`,
		`<img src="data:image/svg+xml;base64,AAAA">`, `<img src="data:image/png;base64,AAAA> text`,
	} {
		if got, images := ExtractImages([]byte(html), nil); string(got) != html || images != nil {
			t.Errorf("%s: got %s and %d images", html, got, len(images))
		}
	}
}
