package s3

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
)

// FuzzResponse checks that a large response is refused as a listing, and complete as an object.
func FuzzResponse(f *testing.F) {
	f.Add("<a>")
	f.Add("<Contents><Key>a</Key></Contents>")
	f.Fuzz(func(t *testing.T, repeated string) {
		if repeated == "" || strings.Contains(repeated, "</ListBucketResult") {
			t.Skip()
		}
		body := "<ListBucketResult>" + strings.Repeat(repeated, maxDocumentBytes/len(repeated)+1) + "</ListBucketResult>"
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Last-Modified", "Mon, 05 Jan 2026 09:00:00 GMT")
			_, _ = io.WriteString(w, body)
		}))
		defer server.Close()
		b, err := Open("s3://bucket?region=a&endpoint="+server.URL, "", []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")})
		if err != nil {
			t.Fatal(err)
		}
		if names, err := b.List(t.Context(), ""); err == nil {
			t.Errorf("listed %d names", len(names))
		}
		object, err := b.Get(t.Context(), "a")
		if err != nil {
			t.Fatal(err)
		}
		defer object.Close()
		if got, err := io.ReadAll(object); string(got) != body {
			t.Errorf("read %d of %d bytes: %v", len(got), len(body), err)
		}
	})
}
