package notifications

import (
	"cmp"
	"context"
	"html/template"
	"slices"
	"strconv"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/outgoing"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/i18n"
	"github.com/tradepost-crm/tradepost/internal/locale"
)

var emailBody = template.Must(template.New("").Parse(`{{range .Items}}<p>
{{- if .URL}}<a href="{{.URL}}"><b>{{.Title}}</b></a>{{else}}<b>{{.Title}}</b>{{end}}<br>{{.What}}{{range .Details}}{{with .}} · {{.}}{{end}}{{end}}</p>
{{end}}<p style="font-size:13px;color:#5c6670">{{.Footer}}</p>`))

// An emailItem is a notification in an email.
type emailItem struct {
	Title, URL, What string
	Details          []string // may be empty strings
}

// urgentKinds come first in an email, and so give it its subject. The last is the most urgent.
var urgentKinds = []string{"request", "reply", "reminder"}

// compose returns the email with those of the notifications that still apply, or nil if none does.
func (s state) compose(ctx context.Context, a *app.App, keys []string) (*outgoing.Notice, error) {
	urls, err := app.ReadURLs(ctx, a)
	if err != nil {
		return nil, err
	}
	c, texts := s.asUser(a), i18n.AppTexts(s.user.Text(field.Locale), s.Text(field.Locale))
	items, err := app.Query(ctx, c, func(rd *app.Reader) (items []emailItem, err error) {
		events, err := s.eventsToEmail(rd)
		slices.SortStableFunc(events, func(a, b event) int { return slices.Index(urgentKinds, b.kind) - slices.Index(urgentKinds, a.kind) })
		for _, ev := range events {
			if slices.Contains(keys, ev.key()) {
				item, itemErr := newEmailItem(rd, ev, texts, urls.ForSite(s.user.Text(field.Site)))
				items, err = append(items, item), cmp.Or(err, itemErr)
			}
		}
		return items, err
	})
	if len(items) == 0 || err != nil {
		return nil, err
	}
	subject := items[0].What + ": " + strings.Join(strings.Fields(items[0].Title), " ")
	if len(items) > 1 {
		subject += " (+" + strconv.Itoa(len(items)-1) + ")"
	}
	var body strings.Builder
	footer := texts.Say("To change which emails you get, click the bell in Tradepost.")
	err = emailBody.Execute(&body, map[string]any{"Items": items, "Footer": footer})
	to := app.Recipient{Email: s.user.Text(field.Email), Name: s.user.Text(field.Name), Language: texts.Language}
	return &outgoing.Notice{To: to, Subject: subject, HTML: body.String()}, cmp.Or(err, c.AuditSend())
}

func newEmailItem(rd *app.Reader, ev event, texts *i18n.Texts, baseURL string) (item emailItem, err error) {
	update, err := describe(rd, ev)
	if err != nil {
		return item, err
	}
	item.Title, item.URL = update.Record.Title, recordURL(baseURL, update.Record)
	if ev.kind == kindMailbox && baseURL != "" {
		item.URL = baseURL + "/app/admin/mailboxes"
	} else if ev.kind == "held_email" && baseURL != "" {
		item.URL = baseURL + "/app/emails?view=held"
	}
	if about := update.About; about != nil {
		if item.Details = []string{about.Title}; update.ActivityKind != "" { // an activity is shown on a timeline
			item.URL = recordURL(baseURL, *about)
		}
	}
	if row := rd.Row(ev.record); ev.kind == "reminder" && (update.ActivityKind == "meeting" || update.ActivityKind == "call") {
		zone, err := rd.Zone()
		if err != nil {
			return item, err
		}
		at := row.Value(field.At).Time().In(zone)
		item.Details = append(item.Details, locale.Parse(texts.Language).Date(at)+at.Format(", 15:04 MST"), row.Text(field.Location))
	}
	var fields []string
	if e := rd.Schema().Entity(update.Record.Entity); e != nil {
		item.Title = cmp.Or(item.Title, texts.Label(e.Label))
		if ev.kind == "assignment" {
			item.Details = slices.Insert(item.Details, 0, texts.Label(e.Label))
		}
		for _, name := range ev.fields[:min(3, len(ev.fields))] {
			fields = append(fields, texts.Label(e.Field(name).Label))
		}
	}
	author, err := channel.FindByEmail(rd.Reader, catalog.User, ev.by)
	item.What = sayWhat(texts, ev.kind, cmp.Or(rd.Row(author).Text(field.Name), "Tradepost"), strings.Join(fields, ", "))
	return item, err
}

// sayWhat describes a notification in the words of the web app.
func sayWhat(texts *i18n.Texts, kind, who, fields string) string {
	switch kind {
	case "mention":
		return texts.Say("{who} mentioned you", "who", who)
	case "assignment":
		return texts.Say("{who} assigned this to you", "who", who)
	case "claim_lost":
		return texts.Say("Someone else was assigned this before your claim arrived")
	case "request":
		return texts.Say("New customer request")
	case "unrouted":
		return texts.Say("Customer request that the site of its queue cannot see")
	case "reply":
		return texts.Say("New customer message")
	case "reminder":
		return texts.Say("Reminder")
	case "due":
		return texts.Say("Task due")
	case kindMailbox:
		return texts.Say("Connection broken. Reconnect the mailbox")
	case "held_email":
		return texts.Say("Held email needs a review")
	case "undelivered":
		return texts.Say("Delivery problem")
	}
	if fields != "" {
		return texts.Say("{who} changed {fields}", "who", who, "fields", fields)
	}
	return texts.Say("Added by {who}", "who", who)
}
