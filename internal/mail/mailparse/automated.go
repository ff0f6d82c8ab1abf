package mailparse

import (
	"net/textproto"
	"regexp"
	"slices"
	"strings"
)

var (
	// The subject counts only as a prefix with a colon: a person may well write "Out of office next week".
	autoReplySubject = regexp.MustCompile(`(?i)^(auto(matic)?[ -]?(reply|response)|out of (the )?office( auto ?reply)?|` +
		`réponse automatique|respuesta automática|automatická odpov(eď|ěď)|automatische antwort|abwesenheitsnotiz|` +
		`risposta automatica|automatisch antwoord|resposta automática)[ \x{a0}]?:`)
	mailSystem       = regexp.MustCompile(`(?i)^(mailer[_ -]?daemon|post_?master|mail[ .]delivery[ .](sub)?system)\b`)
	unattendedSender = regexp.MustCompile(`(?i)^([^@]*[._+-])?(no[._-]?reply|do[._-]?not[._-]?reply|bounces?)[@._+-]|^owner-|-(request|owner)@`)
)

func isAutoReply(m *Message, h textproto.MIMEHeader) bool {
	submitted := keyword(h.Get("Auto-Submitted"))
	return submitted == "auto-replied" ||
		submitted == "auto-generated" && h.Get("X-Ms-Exchange-Inbox-Rules-Loop") != "" && len(m.References) > 0 && h.Get("Resent-From") == "" ||
		hasAny(h, "X-Autoreply", "X-Autorespond") ||
		keyword(h.Get("Precedence")) == "auto_reply" ||
		keyword(h.Get("X-Apple-Action")) == "vacation" ||
		strings.Contains(strings.ToLower(h.Get("Content-Type")), "disposition-notification") || // a read receipt
		autoReplySubject.MatchString(m.Subject)
}

// isAutomated applies RFC 3834 section 2, and the header that Exchange uses for the same purpose.
func isAutomated(m *Message, h textproto.MIMEHeader) bool {
	return m.List != nil || hasAny(h, "List-Unsubscribe", "List-Help", "X-Mlserver") || isGenerated(m, h)
}

// isGenerated is like isAutomated, but ignores the headers that a list adds to a person's message.
func isGenerated(m *Message, h textproto.MIMEHeader) bool {
	submitted, suppress := keyword(h.Get("Auto-Submitted")), strings.ToLower(h.Get("X-Auto-Response-Suppress"))
	return submitted != "" && submitted != "no" ||
		slices.Contains([]string{"bulk", "junk"}, keyword(h.Get("Precedence"))) ||
		hasAny(h, "X-Loop") ||
		strings.Contains(suppress, "all") || strings.Contains(suppress, "autoreply") ||
		keyword(h.Get("Content-Type")) == "multipart/report" ||
		m.From.Address == "" || fromMailSystem(m, h) || unattendedSender.MatchString(m.From.Address)
}

func fromMailSystem(m *Message, h textproto.MIMEHeader) bool {
	path := h.Get("Return-Path")
	return path == "<>" || h.Get("From") == "<>" ||
		slices.ContainsFunc([]string{m.From.Address, m.From.Name, strings.Trim(path, "<>")}, mailSystem.MatchString)
}

func hasAny(h textproto.MIMEHeader, names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return h.Get(name) != "" })
}
