package httpapi

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"mime"
	"net/http"
	"runtime/pprof"
	"strconv"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/archive"
	"github.com/tradepost-crm/tradepost/app/privacy"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// chunkTimeout is the write timeout for one chunk of a download. A master cannot free old database pages
// while it sends a backup, so a stalled client must time out.
const chunkTimeout = time.Minute

// download streams the output of write as a file. If write fails before its first byte, the client gets
// the error. If it fails later, the connection is aborted, so that a truncated file does not look
// complete.
func (x *exchange) download(media string, write func(io.Writer) error) error {
	x.clearDeadlines()
	x.Header().Set("Content-Type", media)
	err := write(chunkWriter{x})
	if err != nil && x.headerSent {
		x.server.log.Warn("download aborted", "path", x.route.path, "error", err)
		panic(http.ErrAbortHandler)
	}
	return err
}

type chunkWriter struct{ x *exchange }

func (w chunkWriter) Write(b []byte) (int, error) {
	if err := http.NewResponseController(w.x).SetWriteDeadline(time.Now().Add(chunkTimeout)); err != nil {
		return 0, err
	}
	return w.x.Write(b)
}

type exportInput struct {
	records.ExportInput
	Territory string `query:"territory" doc:"Limit the complete archive to the territory with this code, and the shared records"`
	Reason    string `query:"reason" doc:"For the complete archive, replaces the header Tradepost-Reason, which a link cannot send"`
	DryRun    bool   `query:"dry_run" doc:"Only check that the complete archive can be exported, and send no content"`
}

func exportArchive(x *exchange, in exportInput) error {
	if in.ExportInput != (records.ExportInput{Reveal: in.Reveal}) {
		return app.Invalid("entity", "name the entity to export; the complete archive takes no format, fields or filter")
	}
	if site := x.r.Header.Get("Sec-Fetch-Site"); site == "cross-site" || site == "same-site" { // a link sends the cookie
		return &crm.Error{Code: crm.CodeForbidden, Item: "export", Message: "another site cannot start this export; start it in the settings"}
	}
	if in.Reason != "" {
		x.call.SetReason(in.Reason)
	}
	options := archive.Options{Territory: in.Territory, Reveal: in.Reveal}
	if in.DryRun {
		return x.download(archive.MediaType, func(io.Writer) error { return archive.Check(x.ctx(), &x.call, options) })
	}
	name := "tradepost-" + cmp.Or(in.Territory, "all") + x.call.App.Now().UTC().Format("-2006-01-02.zip")
	x.Header().Set("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": name}))
	x.Header().Set("Trailer", api.HeaderLeftOut)
	return x.download(archive.MediaType, func(w io.Writer) error {
		manifest, err := archive.Export(x.ctx(), &x.call, options, w)
		if err != nil {
			x.Header().Del("Content-Disposition")
			return err
		}
		x.Header()[api.HeaderLeftOut] = manifest.Notes()
		return nil
	})
}

func exportRecords(x *exchange, in exportInput) error {
	if in.Entity == "" {
		return exportArchive(x, in)
	}
	if in.Territory != "" || in.Reason != "" || in.DryRun {
		return app.Invalid("entity", "territory, reason and dry_run apply only to the complete archive; omit them or the entity")
	}
	file, err := records.NewExport(x.ctx(), &x.call, in.ExportInput)
	if err != nil {
		return err
	}
	if file.LeftOut != "" {
		x.Header().Set(api.HeaderLeftOut, file.LeftOut)
	}
	if in.Reveal {
		x.Header().Set("Trailer", api.HeaderUnreadable)
	}
	err = x.download(file.MediaType, func(w io.Writer) error { return file.Write(x.ctx(), w) })
	if file.UnreadableValues > 0 {
		x.Header().Set(api.HeaderUnreadable, strconv.Itoa(file.UnreadableValues))
	}
	return err
}

func exportAudit(x *exchange, in privacy.AuditFilter) error {
	x.Header().Set("Content-Disposition", `attachment; filename="audit.jsonl"`)
	return x.download(mediaJSONLines, func(w io.Writer) error { return privacy.ExportAudit(x.ctx(), &x.call, in, w) })
}

const (
	mediaJSONLines = "application/jsonl"
	mediaBytes     = "application/octet-stream"
	mediaCSV       = "text/csv; charset=utf-8"
)

// inlineImageTypes are the media types that a browser may display inline. None of them can contain a
// script.
var inlineImageTypes = map[string]bool{"image/png": true, "image/jpeg": true, "image/gif": true, "image/webp": true, "image/bmp": true}

// sandboxPolicy is a Content-Security-Policy that prevents a browser from executing anything in a
// downloaded file.
const sandboxPolicy = "default-src 'none'; sandbox"

func downloadAttachment(x *exchange, in app.ByID) error {
	f, err := records.OpenFile(x.ctx(), &x.call, in)
	if err == nil {
		serveAttachment(x, f)
	}
	return err
}

// serveAttachment sends a file so that no browser executes it, and closes it.
func serveAttachment(x *exchange, f records.Download) {
	defer f.Close()
	if !inlineImageTypes[f.Type] {
		f.Type = mediaBytes
	}
	h := x.Header()
	h.Set("Content-Type", f.Type)
	h.Set("Content-Security-Policy", sandboxPolicy)
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Content-Disposition", cmp.Or(mime.FormatMediaType("attachment", map[string]string{"filename": f.Name}), "attachment"))
	http.ServeContent(x, x.r, "", time.Time{}, f) // after a read error, the client gets less than Content-Length
}

type profileInput struct {
	Kind     string       `query:"kind" required:"true" enum:"cpu,goroutine,heap"`
	Duration api.Duration `query:"duration" doc:"Duration of a CPU profile, such as 10s; at most 5m"`
}

// captureProfile returns a pprof profile. It contains function names and counts, but no memory contents.
func (s *Server) captureProfile(ctx context.Context, _ *app.Call, in profileInput) (app.File, error) {
	if s.cfg.Hosted {
		const message = "a hosted organization cannot profile the process, because it is shared; contact your provider"
		return app.File{}, &crm.Error{Code: crm.CodeForbidden, Item: "profile", Message: message}
	}
	var b bytes.Buffer
	var err error
	if in.Kind == "cpu" {
		err = profileCPU(ctx, &b, time.Duration(in.Duration))
	} else {
		err = pprof.Lookup(in.Kind).WriteTo(&b, 0)
	}
	return app.File{Type: mediaBytes, Content: b.Bytes()}, err
}

func profileCPU(ctx context.Context, w io.Writer, d time.Duration) error {
	if d <= 0 || d > api.MaxProfileDuration {
		return app.Invalid("duration", "%q is not valid; use a duration such as 10s, up to %s", d, api.MaxProfileDuration)
	}
	if err := pprof.StartCPUProfile(w); err != nil {
		const message = "another CPU profile is in progress; try again when it has finished"
		return &crm.Error{Code: crm.CodeUnavailable, Op: "profile", Item: "cpu", Message: message, Err: err}
	}
	defer pprof.StopCPUProfile()
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
