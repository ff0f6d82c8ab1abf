package email

import (
	"cmp"
	netmail "net/mail"
	"regexp"
	"strings"

	"github.com/tradepost-crm/tradepost/app/outgoing"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/internal/mail/mailparse"
)

// An origin says which of the addresses that a message names as its source belong to the company.
type origin struct {
	from, replyTo, author addressKind // author is that of a mailparse.List
	list                  addressKind // the address of that list
	toCompany             bool        // the first recipient is the mailbox or may be an alias of it
}

type addressKind int

const (
	noAddress addressKind = iota
	externalAddress
	userAddress
	sharedAddress // a shared or support mailbox, or the company's sender address
)

func (k addressKind) isOurs() bool { return k == userAddress || k == sharedAddress }

func (p *planner) originOf(m *incoming) (o origin, err error) {
	kindOf := func(a netmail.Address) addressKind {
		kind, kindErr := p.kindOf(a.Address)
		err = cmp.Or(err, kindErr)
		return kind
	}
	if o.from = kindOf(m.From); !strings.EqualFold(m.ReplyTo.Address, m.From.Address) {
		o.replyTo = kindOf(m.ReplyTo)
	}
	if m.List != nil {
		o.author, o.list = kindOf(m.List.Author), kindOf(netmail.Address{Address: m.List.Address})
	}
	if o.from.isOurs() && len(m.To) > 0 {
		to := m.To[0]
		mayBeAlias := kindOf(to) == sharedAddress || mail.Domain(to.Address) == mail.Domain(p.box.Address)
		o.toCompany = strings.EqualFold(to.Address, p.box.Address) || mayBeAlias && !m.folder.Sent
	}
	return o, err
}

// fromList reports whether a list has put its own address in From.
func (o origin) fromList(m *incoming) bool {
	return m.List != nil && !m.folder.Sent && (o.from == sharedAddress || o.from == externalAddress && m.List.IsSender)
}

// isSystemEmail reports whether Tradepost generated a message, which may then have secrets or hidden values.
// The sender decides if the ID cannot be verified, as after a restore.
func (p *planner) isSystemEmail(m *incoming, o origin, activity *crm.Record) (bool, error) {
	if activity != nil || m.Bounce != nil {
		return p.all.Row(activity).Has(field.Automatic), nil
	}
	switch sent, err := outgoing.Recognize(p.all, p.env, cmp.Or(m.TradepostID, m.ID)); {
	case sent.Exists() || err != nil || !m.Automated:
		return sent.Exists(), err
	case m.TradepostID != "": // which another company's Tradepost sets too
		return m.folder.Sent || cmp.Or(o.author, o.from).isOurs(), nil
	}
	return m.folder.Sent && !o.toCompany && p.isFromCompanyAddress(m), nil
}

func (p *planner) isFromCompanyAddress(m *incoming) bool {
	return p.companyAddress != "" && strings.EqualFold(m.From.Address, p.companyAddress)
}

// websiteSender matches the addresses from which websites and form services send, and whose email nobody reads.
var websiteSender = regexp.MustCompile(`(?i)^(([^@]*[._+-])?(no|do[._-]?not)[._-]?reply|wordpress|www-data|form-submission)@`)

// unwrap returns m with the author on whose behalf a list or a website's form has sent it. If one of the company's own
// lists has checked the author, they become the sender. Otherwise anyone may have entered the address, so it is only
// where replies go.
func (p *planner) unwrap(m incoming, o origin) *incoming {
	m.Message = new(*m.Message)
	list := cmp.Or(m.List, new(mailparse.List))
	trusted := o.from == sharedAddress && list.AuthorChecked && p.box.Kind != api.MailboxPersonal
	fromWebsite := o.from == externalAddress && !m.folder.Sent && p.box.Kind != api.MailboxPersonal &&
		websiteSender.MatchString(m.From.Address)
	switch from := m.From.Address; {
	case m.Bounce != nil || m.system:
	case o.fromList(&m) && trusted && o.author != sharedAddress:
		m.relay, m.From = from, list.Author
		if o.replyTo != externalAddress {
			m.ReplyTo = netmail.Address{}
		}
	case o.fromList(&m) && o.author == externalAddress && !strings.EqualFold(list.Author.Address, from):
		m.relay, m.ReplyTo = from, list.Author
	case o.replyTo == externalAddress && (o.fromList(&m) || o.toCompany || fromWebsite):
		m.relay = from
	case m.List != nil && o.replyTo == sharedAddress: // a reply would return to the company
		m.ReplyTo = netmail.Address{}
	}
	isOwnGroup := o.list == sharedAddress && o.from == externalAddress && !list.IsSender || trusted && m.relay != ""
	if isOwnGroup && list.ByPerson && !m.system && !m.hasUnverifiedAuthor() {
		m.Automated = false
	}
	return &m
}

// unwrapForward makes a user the relay of a new request that they have forwarded to a support mailbox.
func (p *planner) unwrapForward(m *incoming, found *match) error {
	if !found.fromUser || !found.links[field.Case].IsNull() {
		return nil
	}
	original := m.Forwarded()
	if original == nil {
		return nil
	}
	if kind, err := p.kindOf(original.From); kind.isOurs() || err != nil {
		return err
	}
	m.forwarded, m.relay, m.ReplyTo = original, m.From.Address, netmail.Address{Address: original.From}
	customers, err := p.findCustomers(original.From)
	if found.about = nil; customers != nil && err == nil {
		found.links, err = customers.Links(p.visible)
	}
	return err
}

// author is like channel.Author.
func (m *incoming) author() string {
	if m.hasUnverifiedAuthor() {
		return m.ReplyTo.Address
	}
	return m.From.Address
}

// hasUnverifiedAuthor reports whether From is a relay, and Reply-To the alleged author.
func (m *incoming) hasUnverifiedAuthor() bool { return m.relay != "" && m.relay == m.From.Address }

// screen returns the reason for not storing an unwrapped message until a user accepts it, or "".
func (p *planner) screen(m *incoming, o origin) string {
	direct := m.relay == "" && m.Bounce == nil
	switch {
	case m.system:
		return catalog.HeldSystem
	case direct && o.fromList(m) && (o.author == sharedAddress || o.from != sharedAddress && o.replyTo == sharedAddress):
		return catalog.HeldEcho
	case direct && o.fromList(m) && o.from == sharedAddress, direct && m.Automated && p.isFromCompanyAddress(m):
		return catalog.HeldOwnAddress
	case m.folder.Junk && !m.reported.Exists():
		return catalog.HeldJunk
	}
	return ""
}
