package httpapi

import (
	"net/http"
	"net/url"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel/email"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/fleet/nodeurl"
	"github.com/tradepost-crm/tradepost/internal/i18n"
	"github.com/tradepost-crm/tradepost/internal/mail"
)

// emailRoutes returns the routes for email. Every node writes and shows email, but only masters hold the credentials of
// mailboxes.
func emailRoutes(cfg *Config) []route {
	composer := email.Composer{Files: records.Files{DetectType: http.DetectContentType}, PDF: cfg.Documents.PDF}
	routes := []route{
		newRoute("PUT /api/v1/mail-providers/{name}", "set_mail_provider", admins, app.AuditAction,
			handleCall(email.SetProvider), "Save the company's OAuth client for Google or Microsoft", needsRecentLogin),
		newRoute("DELETE /api/v1/mail-providers/{name}", "remove_mail_provider", admins, app.AuditAction,
			handleCall(email.RemoveProvider), "Remove an OAuth client that no mailbox uses"),
		newRoute("POST /api/v1/mailboxes/{address}/resync", "resync_mailbox", staff, app.AuditAction,
			handleCall(email.ResyncMailbox), "Read a mailbox again from its start"),
	}
	for i := range routes {
		routes[i].handler = routes[i].onlyIf(cfg.App.Env().Master, "manage mailboxes", "a master")
	}
	return withTag("email", append(routes,
		newRoute("POST /api/v1/mailboxes", "add_mailbox", staff, app.AuditAction,
			handleCall(email.CreateMailbox.Call), "Test a connection and add its mailbox", created, needsRecentLogin),
		newRoute("PUT /api/v1/mailboxes/{address}", "change_mailbox", staff, app.AuditAction,
			handleCall(email.UpdateMailbox.Call), "Replace the settings of a mailbox", needsRecentLogin),
		newRoute("DELETE /api/v1/mailboxes/{address}", "remove_mailbox", staff, app.AuditAction,
			handleCall(email.RemoveMailbox.Call), "Remove a mailbox and its credentials"),
		newRoute("GET /api/v1/mailboxes/{address}", "show_mailbox", staff, app.AuditDenials,
			handleCall(email.GetMailbox.Call), "Get a mailbox with its connection"),
		newRoute("POST /api/v1/mailboxes/authorize", "authorize_mailbox", staff, app.AuditAction,
			handle(authorizeMailbox), "Start to connect a mailbox through Google or Microsoft", needsRecentLogin),
		newRoute("POST /api/v1/mailboxes/connect", "connect_mailbox", staff, app.AuditAction,
			handleCall(email.ConnectMailbox.Call), "Connect a mailbox with the provider's answer"),
		newRoute("GET /api/v1/mail-providers", "list_mail_providers", staff, app.AuditDenials,
			handleCall(email.ListProviders.Call), "List the providers through which mailboxes can be connected"),
		newRoute("GET /api/v1/mailboxes", "list_mailboxes", staff, app.AuditDenials,
			handleCall(email.ListMailboxes), "List the mailboxes that the caller can send from or manage"),
		newRoute("GET /api/v1/emails/compose", "compose_email", staff, app.AuditRead, handleCall(email.Compose), "Propose an email about a record, or a reply"),
		newRoute("POST /api/v1/emails", "add_email", staff, app.AuditEdit, handleCall(composer.Create), "Send an email or save a draft", created),
		newRoute("GET /api/v1/emails/{id}", "show_email", staff, app.AuditRead, handleCall(email.Get), "Get an email or fax for display"),
		newRoute("PUT /api/v1/emails/{id}", "change_email", staff, app.AuditEdit, handleCall(email.Correct), "Correct a draft or a failed email"),
		newRoute("POST /api/v1/emails/{id}/send", "send_email", staff, app.AuditEdit,
			handleCall(email.Send), "Queue a draft, or a message that failed or whose outcome is unknown"),
		newRoute("POST /api/v1/emails/{id}/cancel", "cancel_email", staff, app.AuditEdit, handleCall(email.Cancel), "Make a queued message a draft again"),
	)...)
}

func authorizeMailbox(x *exchange, in api.MailboxAuthorization) (api.MailboxRedirect, error) {
	return email.AuthorizeMailbox.Call(x.ctx(), &x.call, email.AuthorizeInput{Mailbox: in, Origin: clientInfo(x).Origin})
}

// A mailReturnPage is the data of mailreturn.html.
type mailReturnPage struct {
	*i18n.Texts
	Next *url.URL
}

// returnFromMailProvider serves the redirect URI. It asks before it passes the code to another host: whoever started the
// flow chose that host, and a provider may issue a code to anyone who follows their link, without showing a page.
func returnFromMailProvider(x *exchange, r *http.Request) error {
	query := r.URL.Query()
	next, err := email.ReturnURL(x.call.App, api.MailboxGrant{State: query.Get("state"), Code: query.Get("code")})
	if err != nil {
		return err
	}
	if host, own := next.Hostname(), nodeurl.Host(clientInfo(x).Origin); strings.EqualFold(host, own) || mail.IsLoopback(host) {
		http.Redirect(x, r, next.String(), http.StatusSeeOther)
		return nil
	}
	texts := i18n.SignInTexts(i18n.PreferredLanguages("", r.Header.Get("Accept-Language"))...)
	x.Header().Set("Content-Type", "text/html; charset=utf-8")
	return pageTemplates.ExecuteTemplate(x, "mailreturn.html", mailReturnPage{texts, next})
}
