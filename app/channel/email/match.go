package email

import (
	"cmp"
	netmail "net/mail"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/store"
)

// maxCandidates limits the emails that are examined for a repeated Message-ID.
const maxCandidates = 100

// A match is what a message belongs to.
type match struct {
	outbound bool
	external []string       // addresses of the participants outside the company, the sender first
	person   *crm.Record    // the first of them that is a contact or lead; nil if none is
	parent   *crm.Record    // the stored email that it answers; nil if there is none
	links    channel.Values // of its activity
}

// isCustomerEmail is false for private email, and for a customer's email that is discussed among colleagues or with a
// third party. Someone new joins a conversation only by answering a stored email directly.
func (p *planner) isCustomerEmail(m *incoming, found match) bool {
	switch {
	case len(found.external) == 0:
		return false
	case found.person != nil || found.parent == nil:
		return len(found.links) > 0
	case !found.outbound && channel.Get(p.all, found.parent, "message_id").Str() == m.earlierIDs()[0]:
		return true
	}
	return slices.ContainsFunc(found.external, func(address string) bool {
		return involves(p.all, found.parent, address, "sender", "reply_to", "recipients", "copies")
	})
}

// match may add the ops of [Receiver.Campaigns] to req.
func (p *planner) match(m *incoming, req *crm.Request) (found match, err error) {
	if found, err = p.matchParticipants(m); err != nil {
		return found, err
	}
	if found.parent, err = p.findParent(m); err != nil {
		return found, err
	}
	about := found.parent
	if about == nil {
		if about, err = p.findCaseBySubject(m, found.person); err != nil {
			return found, err
		}
	}
	if about != nil {
		found.links, err = channel.Links(p.visible, about)
	} else if !found.outbound {
		found.links, err = p.matchCampaign(m, req)
	}
	if err != nil {
		return found, err
	}
	switch person := found.person; {
	case len(found.links) > 0:
		if person != nil && person.Entity == catalog.Contact && person.Root == found.links["account"].Link() { // a colleague of the addressee answers
			found.links["contact"] = crm.LinkValue(person.ID)
		}
	case person != nil:
		found.links, err = channel.Links(p.visible, person)
	default:
		found.links = channel.Values{}
		if p.box.Account != "" {
			found.links["account"], err = accountLink(p.all, p.box.MailboxSettings)
		}
	}
	return found, err
}

func (p *planner) matchParticipants(m *incoming) (found match, err error) {
	found.outbound = m.folder.Sent
	if m.Bounce != nil {
		found.external = []string{m.From.Address}
		return found, nil
	}
	toMailbox := len(m.To) > 0 && strings.EqualFold(m.To[0].Address, p.box.Address)
	for i, a := range slices.Concat([]netmail.Address{m.From, m.ReplyTo}, m.To, m.Cc) {
		if a.Address == "" {
			continue
		}
		box, boxErr := findMailbox(p.all, a.Address)
		user, err := channel.FindByEmail(p.all, catalog.User, a.Address)
		if err := cmp.Or(boxErr, err); err != nil {
			return found, err
		}
		if box != nil || user != nil {
			asksSupport := p.box.Kind == api.MailboxSupport && user != nil && toMailbox
			found.outbound = found.outbound || i == 0 && !asksSupport
			continue
		}
		found.external = append(found.external, a.Address)
		if i == 1 && toMailbox { // a website's form writes from the company's address, with the customer in Reply-To
			found.outbound = m.folder.Sent
		}
		if i > 1 && !found.outbound && p.box.Kind == api.MailboxSupport { // a contact in Cc must not get another person's case in the portal
			break
		}
		if found.person, err = channel.FindPerson(p.visible, a.Address); found.person != nil || err != nil {
			return found, err
		}
	}
	return found, nil
}

// findParent returns the latest email that m refers to. If several have that ID, it must involve the sender of m.
func (p *planner) findParent(m *incoming) (*crm.Record, error) {
	e := p.visible.Schema().EntityByID(catalog.Activity)
	if e == nil || e.Field("message_id") == nil {
		return nil, nil
	}
	for _, id := range m.earlierIDs() {
		var candidates []*crm.Record
		for r, err := range p.visible.Having(e, e.Field("message_id"), crm.TextValue(id)) {
			if err != nil {
				return nil, err
			}
			if channel.Get(p.all, r, "message_id").Str() != id || r.ID == m.activity { // the index ignores case
				continue
			}
			if involves(p.all, r, m.From.Address, "sender", "recipients", "copies") || !r.Value(catalog.ActivityDelivery).IsNull() {
				return r, nil
			}
			if candidates = append(candidates, r); len(candidates) == maxCandidates {
				break
			}
		}
		if len(candidates) == 1 {
			return candidates[0], nil
		}
	}
	return nil, nil
}

// involves reports whether one of the fields of an email lists the address.
func involves(rd *store.Reader, r *crm.Record, address string, fields ...string) bool {
	return slices.ContainsFunc(fields, func(name string) bool {
		return slices.ContainsFunc(splitAddresses(channel.Get(rd, r, name)), func(a string) bool { return strings.EqualFold(a, address) })
	})
}

// matchCampaign returns nil unless the message answers a campaign's email to a record that the mailbox may see.
func (p *planner) matchCampaign(m *incoming, req *crm.Request) (channel.Values, error) {
	if p.Campaigns == nil || m.AutoReply || m.Bounce != nil && !m.Bounce.Failed() {
		return nil, nil
	}
	for _, id := range m.earlierIDs() {
		var effects crm.Request
		links, err := p.Campaigns(p.all, &effects, id, m.Bounce)
		if err != nil || links != nil && p.visible.CheckLinks([]crm.Op{links.Create(p.all, catalog.Activity, m.activity)}) == nil {
			req.Ops, req.Guards = effects.Ops, effects.Guards
			return links, err
		}
	}
	return nil, nil
}
