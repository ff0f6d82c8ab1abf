package webform

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"golang.org/x/time/rate"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/identity"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/concurrency"
	"github.com/tradepost-crm/tradepost/store"
)

// The inputs that are not fields. A field's name cannot start with an underscore.
const (
	ConsentInput  = "_consent"
	HoneypotInput = "_note"
)

const (
	// MaxBodyBytes limits the encoded size of a submission.
	MaxBodyBytes = 128 << 10
	// maxTextBytes limits all values and their labels together, so that they fit in the body of an activity.
	maxTextBytes = 14 << 10
)

// A Service accepts the submissions at one node. It is safe for concurrent use.
type Service struct {
	addresses auth.Throttle
	forms     concurrency.Map // *rate.Limiter by formLimit
	writer    channel.Writer
}

type formLimit struct {
	form    crm.RecordID
	perHour int
}

// New returns a Service that accepts 10 submissions from an address at once, and then one every 2 minutes.
func New() *Service { return &Service{addresses: auth.Throttle{Burst: 10, Every: 2 * time.Minute}} }

// Problems says, by input name, what a visitor must correct: crm.CodeRequired, crm.CodeTooLarge or crm.CodeInvalid.
type Problems map[string]crm.Code

// A Submission is what a visitor sent.
type Submission struct {
	Values   url.Values // those that the form does not ask for are not stored
	Language string
}

// Submit stores a submission, unless the same one was stored in this or the previous hour. The result does not depend on
// whether the visitor is known, and spam appears to succeed. Submit reports each refusal to package channel. Errors are
// not meant for the visitor; one with api.CodeRateLimited is temporary.
func (s *Service) Submit(ctx context.Context, c *app.Call, f *Form, in Submission) (Problems, error) {
	if in.Values.Get(HoneypotInput) != "" {
		channel.RefuseQuietly(c, "form", f.Name, &crm.Error{Code: api.CodeSpam, Message: "the hidden field was filled in, probably by a bot"})
		return nil, nil
	}
	e, problems := f.parse(in, c.App.Now())
	if len(problems) > 0 {
		err := app.Invalid("form", "missing or invalid: %s", strings.Join(slices.Sorted(maps.Keys(problems)), ", "))
		channel.RefuseQuietly(c, "form", f.Name, err)
		return problems, err
	}
	err := s.admit(f, c.Address, e.at)
	if err == nil {
		err = s.store(ctx, c.App, e)
	}
	if err != nil {
		channel.Refuse(c, "form", f.Name, e.redact(err))
	} else if names := f.unlistedInputs(in.Values); len(names) > 0 {
		message := fmt.Sprintf(
			"a submission was stored without the inputs %.100q; add them to the form, or remove them from the website",
			strings.Join(names, ", "))
		channel.RefuseQuietly(c, "form", f.Name, &crm.Error{Code: crm.CodeUnknownField, Message: message})
	}
	return nil, err
}

// unlistedInputs returns the sorted names of the inputs that have a value and that the form does not ask for.
func (f *Form) unlistedInputs(values url.Values) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(values)), func(name string) bool {
		return values.Get(name) == "" || indexOf(f.Fields, name) >= 0 || name == ConsentInput && f.ConsentText != ""
	})
}

func (s *Service) admit(f *Form, address string, now time.Time) error {
	if s.addresses.Take(identity.Subnet(address), now) > 0 {
		return &crm.Error{Code: api.CodeRateLimited, Message: "too many submissions from one address; if the node is behind a proxy, check trusted_proxies"}
	}
	perHour := int(f.row.Value(field.HourlyLimit).Int())
	limiter, _ := s.forms.LoadOrStore(formLimit{f.row.Record.ID, perHour}, rate.NewLimiter(rate.Limit(perHour)/3600, perHour))
	if !limiter.(*rate.Limiter).AllowN(now, 1) {
		return &crm.Error{Code: api.CodeRateLimited, Message: "the form has reached its hourly limit; raise the limit if the submissions are genuine"}
	}
	return nil
}

func (f *Form) parse(in Submission, now time.Time) (*entry, Problems) {
	e := &entry{form: f, at: now, language: in.Language, values: map[crm.EntityID]channel.Values{f.person: {}, catalog.Case: {}}}
	problems := Problems{}
	for _, field := range f.Fields {
		text := strings.TrimSpace(strings.ReplaceAll(in.Values.Get(field.Name), "\r\n", "\n"))
		if field.Kind == crm.Bool && text == "on" { // a checkbox without a value attribute
			text = "true"
		}
		line := field.Label + ": " + text + "\n"
		switch v, err := field.ParseText(text); {
		case text == "" && field.Mandatory:
			problems[field.Name] = crm.CodeRequired
		case text == "":
		case len(text) > cmp.Or(field.Max, maxTextBytes) || len(e.text)+len(line) > maxTextBytes:
			problems[field.Name] = crm.CodeTooLarge
		case err != nil || !utf8.ValidString(text) || !field.Multiline() && strings.ContainsAny(text, "\r\n"):
			problems[field.Name] = crm.CodeInvalid
		default:
			e.values[field.Entity.ID][field.Name], e.text = v, e.text+line
		}
	}
	isGiven := func(field Field) bool {
		return field.identifiesPerson() && (!e.values[f.person][field.Name].IsNull() || problems[field.Name] != "")
	}
	if i := slices.IndexFunc(f.Fields, Field.identifiesPerson); i >= 0 && !slices.ContainsFunc(f.Fields, isGiven) {
		problems[f.Fields[i].Name] = crm.CodeRequired
	}
	version := in.Values.Get(ConsentInput)
	if e.consents = version != "" && f.ConsentText != ""; e.consents && version != f.ConsentVersion() {
		problems[ConsentInput] = crm.CodeInvalid
	}
	return e, problems
}

// Multiline reports whether the field is for long text.
func (f Field) Multiline() bool { return f.Kind == crm.Text && (f.Max == 0 || f.Max > 255) }

// store first tries the edit for an unknown visitor as the form's author. That checks the author's permissions, and applies
// the same validation rules to known and unknown visitors.
func (s *Service) store(ctx context.Context, a *app.App, e *entry) error {
	author, err := e.form.submitter(ctx, a)
	if err != nil {
		return err
	}
	try := func(match bool) error {
		build := func(rd *store.Reader, req *crm.Request) error { return e.build(rd, req, a.NewID(), match) }
		decision, err := a.Try(ctx, app.DeferredCaller(author), app.Local, build)
		if err != nil {
			return err
		}
		for _, r := range decision.Writes {
			if r.Entity == catalog.Lead && !match { // if the form names no territory, the author's default applies
				e.trialLead = r
			}
		}
		return decision.TrialErr("submit form")
	}
	if err := try(false); err != nil {
		return err
	}
	match := try(true) == nil
	person := crm.ImportedID(crm.FoldCase(e.email()))
	call, id := formCall(a, e.form.Name), e.id(e.at)
	err = s.writer.Write(ctx, a, call.Caller, person, func(rd *store.Reader, req *crm.Request) error {
		for _, at := range []time.Time{e.at, e.at.Add(-time.Hour)} {
			if stored, err := rd.Record(catalog.Activity, e.id(at)); stored != nil || err != nil {
				id = e.id(at)
				return err
			}
		}
		scoped, err := rd.AsAuthor(author)
		if err != nil {
			return err
		}
		if e.consents {
			err = scoped.PrecheckOps([]crm.Op{{Kind: crm.OpCreate, Entity: catalog.Consent}})
		}
		e.unscoped = rd
		return cmp.Or(err, e.build(scoped, req, id, match))
	})
	if err != nil || !e.consents {
		return err
	}
	return requestConsent(ctx, call, e, id)
}

// formCall returns the Call for the edits of the named form.
func formCall(a *app.App, name string) *app.Call {
	return &app.Call{App: a, Caller: app.Caller{Actor: crm.FormActorPrefix + name, Channel: app.WebForm}, Consistency: app.Local}
}
