package mailserver

import (
	"cmp"
	"embed"
	"encoding/base64"
	"encoding/json"
	"errors"
	"html/template"
	"io"
	"mime"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/internal/mail/mailhtml"
	"github.com/tradepost-crm/tradepost/internal/mail/mailparse"
)

//go:embed catcher.html
var files embed.FS

// pageSize is the number of messages that the page lists.
const pageSize = 100

// A catcher serves the page on which a user reads caught mail and writes as a customer. Caught mail can hold
// sign-in links, so every path starts with the server's password.
//
//	GET  ?message=&to=  the page; message counts from 1, and to filters by recipient
//	GET  file?message=&attachment=  an attachment, counting from 0; without one, the message
//	POST send  a form with from, to, subject, text, html and file; with message, the defaults are those of a reply
//	GET  messages?to=  the caught messages as JSON, oldest first
//	GET  connection  [Server.Connection] as JSON
type catcher struct {
	server    *Server
	suggested []string
	page      *template.Template
}

func newCatcher(s *Server, suggested []string) http.Handler {
	c := &catcher{s, suggested, template.Must(template.ParseFS(files, "catcher.html"))}
	mux := http.NewServeMux()
	for pattern, serve := range map[string]func(http.ResponseWriter, *http.Request) error{
		"GET /{key}/{$}":        c.show,
		"GET /{key}/file":       c.download,
		"POST /{key}/send":      c.send,
		"GET /{key}/messages":   c.list,
		"GET /{key}/connection": func(w http.ResponseWriter, _ *http.Request) error { return writeJSON(w, s.Connection()) },
	} {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			const policy = "default-src 'none'; style-src 'unsafe-inline'; img-src data:; " +
				"form-action 'self'; base-uri 'none'; frame-ancestors 'none'"
			w.Header().Set("Content-Security-Policy", policy)
			w.Header().Set("Referrer-Policy", "no-referrer")
			w.Header().Set("X-Content-Type-Options", "nosniff")
			if !s.isPassword(r.PathValue("key")) {
				http.Error(w, "This link is not valid. Use the one that the running demo printed.", http.StatusForbidden)
			} else if err := serve(w, r); err != nil {
				http.Error(w, err.Error(), http.StatusBadRequest)
			}
		})
	}
	return http.MaxBytesHandler(mux, maxMessageBytes)
}

// selected returns the message that the request names, and its number. The number is 0 if it names none.
func (c *catcher) selected(r *http.Request) (Message, int, error) {
	if r.FormValue("message") == "" {
		return Message{}, 0, nil
	}
	caught := c.server.Caught()
	n, _ := strconv.Atoi(r.FormValue("message"))
	if n < 1 || n > len(caught) {
		return Message{}, 0, errors.New("no such message")
	}
	return caught[n-1], n, nil
}

// An entry is a message on the page.
type entry struct {
	*mailparse.Message
	Number     int
	Recipients string
}

func (e entry) Sender() string { return formatAddress(e.From) }

func (e entry) Body() template.HTML {
	d := mailhtml.ForDisplay(cmp.Or(e.HTML, mailhtml.FromText(e.Text)))
	body := d.HTML + d.Quoted
	for _, f := range e.Attachments {
		if f.ContentID != "" { // browsers detect the format
			body = strings.Replace(body, ` src="cid:`+f.ContentID+`"`, ` src="data:image/png;base64,`+base64.StdEncoding.EncodeToString(f.Data)+`"`, 1)
		}
	}
	return template.HTML(body)
}

func (c *catcher) show(w http.ResponseWriter, r *http.Request) error {
	view := struct {
		Filter    string
		Total     int
		Entries   []entry
		Open      entry
		Draft     Draft
		Sent      bool
		Suggested []string
	}{Filter: r.FormValue("to"), Sent: r.Form.Has("sent"), Suggested: c.suggested}
	m, n, err := c.selected(r)
	if err != nil {
		return err
	}
	if n > 0 {
		view.Open, view.Draft = entry{m.Parse(), n, strings.Join(m.To, ", ")}, m.Reply("")
	} else if len(c.suggested) > 0 {
		view.Draft.To = c.suggested[0]
	}
	for i, m := range slices.Backward(c.server.Caught()) {
		if to := strings.Join(m.To, ", "); strings.Contains(strings.ToLower(to), strings.ToLower(view.Filter)) {
			if view.Total++; view.Total <= pageSize {
				view.Entries = append(view.Entries, entry{m.Parse(), i + 1, to})
			}
		}
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	return c.page.Execute(w, view)
}

func (c *catcher) download(w http.ResponseWriter, r *http.Request) error {
	m, n, err := c.selected(r)
	if n == 0 {
		return cmp.Or(err, errors.New("specify a message"))
	}
	file := mail.Attachment{Name: "message.eml", Data: m.Raw}
	if r.Form.Has("attachment") {
		attachments := m.Parse().Attachments
		i, err := strconv.Atoi(r.FormValue("attachment"))
		if err != nil || i < 0 || i >= len(attachments) {
			return errors.New("no such attachment")
		}
		file = attachments[i]
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": file.Name}))
	_, err = w.Write(file.Data)
	return err
}

func (c *catcher) send(w http.ResponseWriter, r *http.Request) error {
	m, n, err := c.selected(r)
	if err != nil {
		return err
	}
	d := Draft{Text: r.FormValue("text")}
	if n > 0 {
		d = m.Reply(d.Text)
	}
	d.From, d.To = cmp.Or(r.FormValue("from"), d.From), cmp.Or(r.FormValue("to"), d.To)
	d.Subject, d.HTML = cmp.Or(r.FormValue("subject"), d.Subject), r.FormValue("html")
	if file, header, err := r.FormFile("file"); err == nil {
		defer file.Close()
		data, err := io.ReadAll(file)
		if err != nil {
			return err
		}
		d.Attachments = []mail.Attachment{{Name: header.Filename, Type: header.Header.Get("Content-Type"), Data: data}}
	}
	if _, err := c.server.Send(d); err != nil {
		return err
	}
	http.Redirect(w, r, "./?sent", http.StatusSeeOther)
	return nil
}

func (c *catcher) list(w http.ResponseWriter, r *http.Request) error {
	list := []map[string]any{}
	for i, m := range c.server.Caught() {
		if to := r.FormValue("to"); to != "" && !m.isFor(to) {
			continue
		}
		p, attachments := m.Parse(), []map[string]any{}
		for _, a := range p.Attachments {
			attachments = append(attachments, map[string]any{"name": a.Name, "type": a.Type, "data": a.Data})
		}
		list = append(list, map[string]any{"number": i + 1, "from": p.From.Address, "to": m.To, "subject": p.Subject,
			"text": p.Text, "html": p.HTML, "attachments": attachments, "raw": string(m.Raw)})
	}
	return writeJSON(w, list)
}

func writeJSON(w http.ResponseWriter, v any) error {
	w.Header().Set("Content-Type", "application/json")
	return json.NewEncoder(w).Encode(v)
}
