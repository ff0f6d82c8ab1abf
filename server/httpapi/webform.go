package httpapi

import (
	"cmp"
	"errors"
	"fmt"
	"html"
	"mime"
	"net/http"
	"net/url"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/channel/support"
	"github.com/tradepost-crm/tradepost/app/channel/webform"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/discovery"
	"github.com/tradepost-crm/tradepost/internal/i18n"
)

// submitFormPattern is exempt from the origin check, because pages of other sites post to it without credentials.
const submitFormPattern = "POST /forms/{name}"

// formPolicy lets any site frame a form, which has no script and uses no cookie. It has no form-action, because browsers
// apply that to the redirect after a submission.
const formPolicy = "default-src 'none'; style-src 'self'; base-uri 'none'"

func (s *Server) webFormRoutes() []route {
	return withTag("inbound",
		newRoute("GET /api/v1/web-forms/fields", "list_form_fields", staff, app.AuditDenials,
			handleRead("", webform.Fields), "List the fields that a web form may ask for"),
		newRoute("GET /api/v1/web-forms/embed", "embed_form", staff, app.AuditDenials, handle(s.embedForm), "Get the URL and the HTML of a web form"))
}

// inboundRoutes returns the routes for website visitors and phone providers.
func (s *Server) inboundRoutes() []route {
	return []route{webPage(submitFormPattern, app.AuditDenials, s.serveForm), webPage("GET /forms/{name}", app.AuditDenials, s.serveForm),
		webPage("GET /forms/form.css", app.AuditDenials, s.staticFileHandler("form.css", "text/css; charset=utf-8")),
		webPage("GET "+webform.ConfirmPath+"{token}", app.AuditDenials, s.confirmConsent),
		webPage("POST "+webform.ConfirmPath+"{token}", app.AuditDenials, s.confirmConsent),
		webPage("GET "+support.RatingPath+"{token}", app.AuditDenials, s.serveRating),
		webPage("POST "+support.RatingPath+"{token}", app.AuditDenials, s.serveRating),
		webPage("POST /phone/{line}", app.AuditDenials, s.receiveCallEvent)}
}

// acceptInput runs the write of an anonymous client, unless the node is drained or restarting.
func (s *Server) acceptInput(x *exchange, channelName string, write func() error) error {
	s.serving.writesInProgress.Add(1)
	defer s.serving.writesInProgress.Add(-1)
	if err := s.serving.checkServing(discovery.Platform, ""); err != nil {
		channel.RefuseQuietly(&x.call, channelName, "", err) // an alert would be an edit
		return err
	}
	return write()
}

// A formPage is the data of form.html.
type formPage struct {
	*i18n.Texts
	Form     *webform.Form // nil: not available
	Company  string
	Action   string
	Hosted   bool // false for the HTML that goes on another site
	Sent     bool
	Confirm  bool // the visitor has yet to confirm a consent by email
	Values   url.Values
	Problems webform.Problems
	Status   int
}

func (s *Server) serveForm(x *exchange, r *http.Request) error {
	x.call.Consistency = app.Local
	form, err := webform.FindPublic(x.ctx(), &x.call, r.PathValue("name"))
	language, posted := r.URL.Query().Get("lang"), r.Method == http.MethodPost
	if err == nil {
		language = cmp.Or(language, form.Language)
	} else if posted {
		channel.RefuseQuietly(&x.call, "form", "", err)
	}
	page := formPage{
		Texts:  i18n.SignInTexts(i18n.PreferredLanguages(language, r.Header.Get("Accept-Language"))...),
		Form:   form,
		Hosted: true,
		Sent:   !posted && r.URL.Query().Has("sent"),
		Status: http.StatusOK,
	}
	page.Action, page.Company = "?lang="+page.Language, s.brand(x.ctx()).Name
	page.Confirm = r.URL.Query().Get("sent") == "confirm"
	x.Header().Set("Content-Security-Policy", formPolicy)
	if err == nil && posted {
		if err = s.submitForm(x, &page); err == nil {
			thankYou := r.URL.Path + page.Action + "&sent"
			if form.ConsentText != "" && page.Values.Get(webform.ConsentInput) != "" {
				thankYou += "=confirm"
			}
			http.Redirect(x, r, cmp.Or(form.Redirect, thankYou), http.StatusSeeOther)
			return nil
		}
	}
	if err != nil {
		page.Status = ProblemOf(err).Status
	}
	if page.Status == http.StatusInternalServerError {
		s.log.ErrorContext(x.ctx(), "web form failed", "path", r.URL.Path, "error", err)
	}
	x.Header().Set("Content-Type", "text/html; charset=utf-8")
	x.WriteHeader(page.Status)
	return pageTemplates.ExecuteTemplate(x, "form.html", page)
}

func (s *Server) submitForm(x *exchange, page *formPage) (err error) {
	x.r.Body = http.MaxBytesReader(x.ResponseWriter, x.r.Body, webform.MaxBodyBytes)
	if media, _, _ := mime.ParseMediaType(x.r.Header.Get("Content-Type")); media == "multipart/form-data" {
		err = x.r.ParseMultipartForm(webform.MaxBodyBytes)
	} else {
		err = x.r.ParseForm()
	}
	if page.Values = x.r.PostForm; err != nil {
		refusal := app.Invalid("body", "the request is not an HTML form submission")
		if _, tooLarge := errors.AsType[*http.MaxBytesError](err); tooLarge {
			refusal = &crm.Error{Code: crm.CodeTooLarge, Message: fmt.Sprintf("the submission is larger than %d KiB", webform.MaxBodyBytes>>10)}
		}
		channel.RefuseQuietly(&x.call, "form", page.Form.Name, refusal)
		return refusal
	}
	return s.acceptInput(x, "form", func() error {
		page.Problems, err = s.forms.Submit(x.ctx(), &x.call, page.Form, webform.Submission{Values: page.Values, Language: page.Language})
		return err
	})
}

// confirmConsent shows the consent on GET, because link scanners open every link, and records it on POST.
func (s *Server) confirmConsent(x *exchange, r *http.Request) error {
	status, token := http.StatusOK, r.PathValue("token")
	link, err := webform.OpenLink(x.ctx(), s.cfg.App, token)
	if err == nil && r.Method == http.MethodPost {
		link, err = webform.Confirm(x.ctx(), s.cfg.App, token)
	}
	if crm.CodeOf(err) == crm.CodeNotFound {
		status = http.StatusNotFound
	} else if err != nil {
		s.log.WarnContext(x.ctx(), "failed to confirm a consent", "error", err)
		status = http.StatusServiceUnavailable
	}
	texts := i18n.SignInTexts(i18n.PreferredLanguages(link.Language, r.Header.Get("Accept-Language"))...)
	x.Header().Set("Content-Type", "text/html; charset=utf-8")
	x.WriteHeader(status)
	return pageTemplates.ExecuteTemplate(x, "consent.html", struct {
		*i18n.Texts
		Company string
		Link    webform.Link
		Status  int
	}{texts, s.brand(x.ctx()).Name, link, status})
}

// A formInput is a field as form.html shows it.
type formInput struct {
	ID, Name, Label, Type, Autocomplete, Value string
	Required, Focus                            bool
	Options                                    []crm.Option
	Problem                                    crm.Code
}

var (
	inputTypes   = map[crm.Kind]string{crm.Email: "email", crm.Phone: "tel", crm.Integer: "number", crm.Date: "date", crm.Bool: "checkbox"}
	autocomplete = map[string]string{"salutation": "honorific-prefix", "first_name": "given-name", "last_name": "family-name", "email": "email", "phone": "tel",
		"mobile_phone": "mobile tel", "company": "organization", "title": "organization-title", "website": "url"}
)

// Inputs returns the form's fields in the page's language. The first one with a problem has the focus.
func (p formPage) Inputs() (out []formInput) {
	texts, focused := i18n.AppTexts(p.Language), false
	for _, f := range p.Form.Fields {
		custom := f.Entity.Translations[p.Language]
		in := formInput{
			ID:           p.Form.Name + "-" + f.Name,
			Name:         f.Name,
			Label:        cmp.Or(custom[f.Label], texts.Label(f.Label)),
			Type:         cmp.Or(inputTypes[f.Kind], "text"),
			Autocomplete: autocomplete[f.Name],
			Value:        p.Values.Get(f.Name),
			Required:     f.Mandatory,
			Problem:      p.Problems[f.Name],
		}
		if f.Multiline() {
			in.Type = "textarea"
		}
		for _, o := range f.Options {
			in.Options = append(in.Options, crm.Option{Value: o.Value, Label: cmp.Or(custom[o.Label], texts.Choice(o.Label), o.Value)})
		}
		in.Focus, focused = in.Problem != "" && !focused, focused || in.Problem != ""
		out = append(out, in)
	}
	return out
}

type embedInput struct {
	Name string `query:"name" required:"true" doc:"Name of the form"`
}

func (s *Server) embedForm(x *exchange, in embedInput) (out api.FormEmbed, err error) {
	form, err := app.Query(x.ctx(), &x.call, func(rd *app.Reader) (*webform.Form, error) { return webform.Find(rd, in.Name) })
	if err != nil {
		return out, err
	}
	urls, err := app.ReadURLs(x.ctx(), s.cfg.App)
	if err != nil {
		return out, err
	}
	out.URL = cmp.Or(urls.Public(), clientInfo(x).Origin) + "/forms/" + form.Name
	height := 340 + 85*len(form.Fields)
	out.IFrame = fmt.Sprintf(`<iframe src="%s" title="%s" width="100%%" height="%d" style="border:0"></iframe>`,
		html.EscapeString(out.URL), html.EscapeString(form.Title), height)
	texts := i18n.SignInTexts(i18n.PreferredLanguages(form.Language, x.call.Languages)...)
	var b strings.Builder
	err = pageTemplates.ExecuteTemplate(&b, "form", formPage{Texts: texts, Form: form, Action: out.URL})
	out.HTML = b.String()
	return out, err
}
