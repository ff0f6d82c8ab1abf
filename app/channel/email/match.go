package email

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/outgoing"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// maxCandidates limits the emails that are examined for a repeated Message-ID.
const maxCandidates = 100

// A match is what a message belongs to.
type match struct {
	outbound bool
	// party is the address that must take part in a conversation for the message to join it: the sender, or in the folder
	// of sent email the first external recipient. It is empty if the message cannot be attributed to a person.
	party     string
	external  []string        // the sender or, if outbound, the recipients, as far as they are outside the company
	customers channel.Parties // the records of the first of them that is known; nil if none is, or the sender may be forged
	parent    *crm.Record     // the stored email that it answers; nil if there is none
	about     *crm.Record     // the email or case whose conversation it joins; nil if there is none
	fromUser  bool            // a user wrote it to a support mailbox
	links     channel.Values  // of its activity

	otherCopy *crm.Record // see findOtherCopy
	erasure   erasure
}

// match may add the ops of [Receiver.Campaigns] to req.
func (p *planner) match(m *incoming, req *crm.Request) (found match, err error) {
	if found, err = p.matchParticipants(m); err != nil {
		return found, err
	}
	if found.parent, err = p.findParent(m, found); err != nil {
		return found, err
	}
	about, err := p.findConversation(m, &found)
	if err != nil {
		return found, err
	}
	if about == nil {
		if found.otherCopy, err = p.findOtherCopy(m, found); err != nil {
			return found, err
		}
		about = found.otherCopy
	}
	if found.about = about; about != nil {
		found.links, err = channel.Links(p.visible, about)
	} else if !found.outbound {
		found.links, err = p.matchCampaign(m, req)
	}
	if err != nil {
		return found, err
	}
	if len(found.links) > 0 {
		return found, p.attribute(m, found)
	}
	if found.links, err = found.customers.Links(p.visible); err == nil && len(found.links) == 0 && p.box.Account != "" {
		found.links[field.Account], err = accountLink(p.all, p.box.MailboxSettings)
	}
	return found, err
}

// findConversation returns the email or case whose conversation m joins, or nil. It sets found.erasure.
func (p *planner) findConversation(m *incoming, found *match) (*crm.Record, error) {
	byNumber, numberErr := p.findCaseBySubject(m, *found)
	erased, err := p.erasureOf(m)
	if err := cmp.Or(numberErr, err); err != nil {
		return nil, err
	}
	found.erasure = erased
	for _, about := range []*crm.Record{found.parent, byNumber} {
		if gone, err := p.isErased(about); err != nil {
			return nil, err
		} else if gone {
			found.erasure.loss = lostEmail
		} else if about != nil {
			return about, nil
		}
	}
	if found.erasure.loss == lostNothing {
		return nil, nil
	}
	next, err := p.findContinuation(m, *found)
	found.parent = cmp.Or(next, found.parent)
	return next, err
}

// findContinuation returns the latest email that continues the conversation of m in a live case after an erasure,
// or nil. Without it, each answer to an erased email would open a case.
func (p *planner) findContinuation(m *incoming, found match) (latest *crm.Record, _ error) {
	if p.box.Kind != api.MailboxSupport {
		return nil, nil
	}
	type key struct {
		field string
		value crm.Value
	}
	keys := []key{{field.Thread, crm.TextValue(m.thread(found.party))}, {field.Thread, p.all.Row(found.parent).Value(field.Thread)}}
	if customer := found.customers.Only(crm.Value{}); customer != nil && !customer.Root.IsZero() {
		keys = append(keys, key{field.Account, crm.LinkValue(customer.Root)})
	}
	isCited := func(id string) bool { return slices.Contains(m.References, id) }
	for _, k := range keys {
		for r, err := range activitiesWith(p.all, k.field, k.value) {
			if err != nil {
				return nil, err
			}
			email := p.all.Row(r)
			isEarlier := latest != nil && crm.Compare(email.Value(field.At), p.all.Row(latest).Value(field.At)) < 0
			if isEarlier || r.ID == m.activity || !slices.ContainsFunc(strings.Fields(email.Text(field.References)), isCited) {
				continue
			}
			c, err := p.all.Record(catalog.Case, email.Link(field.Case))
			if err != nil {
				return nil, err
			} else if c == nil || c.Deleted || c.Erased() {
				continue
			}
			if ok, err := p.mayAnswer(r, found); err != nil {
				return nil, err
			} else if ok {
				latest = r
			}
		}
	}
	return latest, nil
}

// attribute corrects the contact that a message inherits from its conversation, if someone else wrote it.
func (p *planner) attribute(m *incoming, found match) error {
	same, err := isContact(p.all, found.links[field.Contact], found.party)
	switch person := found.customers.Only(found.links[field.Account]); {
	case same:
	case person != nil && person.Entity == catalog.Contact && person.Root == found.links[field.Account].Link():
		found.links[field.Contact] = crm.LinkValue(person.ID)
	case !found.outbound && m.Bounce == nil:
		delete(found.links, field.Contact)
	}
	return err
}

// kindOf returns to whom an address belongs.
func (p *planner) kindOf(address string) (addressKind, error) {
	if kind, known := p.kinds[address]; known || address == "" {
		return kind, nil
	}
	box, boxErr := findMailbox(p.all, address)
	user, err := channel.FindByEmail(p.all, catalog.User, address)
	kind := externalAddress
	switch err = cmp.Or(boxErr, err); {
	case err != nil:
		return noAddress, err
	case box == nil && user != nil, box != nil && box.Kind == api.MailboxPersonal:
		kind = userAddress
	case box != nil, strings.EqualFold(address, p.companyAddress):
		kind = sharedAddress
	}
	p.kinds[address] = kind
	return kind, nil
}

// matchParticipants attributes a received message by its From header alone.
func (p *planner) matchParticipants(m *incoming) (found match, err error) {
	from := m.From.Address
	if m.Bounce != nil || m.AuthenticationFailed {
		return match{external: []string{from}}, nil
	}
	if m.hasUnverifiedAuthor() {
		return found, nil
	}
	kind, err := p.kindOf(from)
	if err != nil {
		return found, err
	}
	toMailbox := len(m.To) > 0 && strings.EqualFold(m.To[0].Address, p.box.Address)
	switch {
	case m.folder.Sent:
		if found, err = p.matchRecipients(m); len(found.external) > 0 {
			found.party = found.external[0]
		} else if len(m.To) > 0 && !toMailbox {
			found.party = m.To[0].Address
		}
	case !kind.isOurs():
		found.party, found.external = from, []string{from}
		found.customers, err = p.findCustomers(from)
	case toMailbox && kind == userAddress && p.box.Kind == api.MailboxSupport:
		found.party, found.fromUser = from, true
	default:
		if found, err = p.matchRecipients(m); kind == userAddress { // a shared address takes part in every conversation
			found.party = from
		}
	}
	return found, err
}

// matchRecipients matches a message from the company.
func (p *planner) matchRecipients(m *incoming) (found match, err error) {
	found.outbound = true
	for _, a := range slices.Concat(m.To, m.Cc) {
		if kind, err := p.kindOf(a.Address); err != nil {
			return found, err
		} else if kind != externalAddress {
			continue
		}
		found.external = append(found.external, a.Address)
		if found.customers, err = p.findCustomers(a.Address); found.customers != nil || err != nil {
			break
		}
	}
	return found, err
}

func (p *planner) findCustomers(address string) (channel.Parties, error) {
	if p.box.Kind == api.MailboxPersonal && address != "" {
		return sharingPolicy{p.all, p.box}.findCustomers(p.visible, address)
	}
	return channel.FindParties(p.visible, address)
}

// findParent returns the latest email that m refers to and may answer: Tradepost sent it with the cited ID, or
// [planner.mayAnswer] allows it.
func (p *planner) findParent(m *incoming, found match) (*crm.Record, error) {
	party := found.party
	for _, id := range m.earlierIDs() {
		candidates, err := p.emailsWithID(id)
		if err != nil {
			return nil, err
		}
		var parent *crm.Record
		for _, r := range candidates {
			if r.ID == m.activity {
				continue
			}
			if wasSentAs(p.all, r, id) || m.folder.Sent && channel.Involves(p.all, r, party, field.Sender, field.ReplyTo) {
				return r, nil
			}
			if ok, err := p.mayAnswer(r, found); err != nil {
				return nil, err
			} else if ok && (parent == nil || tookPart(p.all, r, party) && channel.Involves(p.all, r, party, field.Sender)) {
				parent = r // their own email, rather than another's that repeats its ID
			}
		}
		if parent != nil {
			return parent, nil
		}
	}
	return nil, nil
}

// mayAnswer reports whether the party takes part in the conversation of an email. In a case, so does every contact of the
// customer's account, because colleagues pass a request on among themselves.
func (p *planner) mayAnswer(r *crm.Record, found match) (bool, error) {
	email := p.all.Row(r)
	isColleague := func(c *crm.Record) bool { return c.Entity == catalog.Contact && c.Root == email.Link(field.Account) }
	isRequest := email.Has(field.Case) && email.Has(field.Account) && !email.Value(field.ThirdParty).Bool()
	if p.box.Kind == api.MailboxSupport && !found.outbound && isRequest && slices.ContainsFunc(found.customers, isColleague) {
		return true, nil
	}
	return takesPart(p.all, r, found.party)
}

// findOtherCopy returns the copy of m that has opened a case in another mailbox, or nil. A group may have changed the
// sender, the subject and the text of either copy, so both are stored.
func (p *planner) findOtherCopy(m *incoming, found match) (*crm.Record, error) {
	if p.box.Kind != api.MailboxSupport || found.outbound || found.party == "" {
		return nil, nil
	}
	candidates, err := p.emailsWithID(m.ID)
	for _, r := range candidates {
		row := p.all.Row(r)
		isOther := r.ID != m.activity && row.Has(field.Case) && row.Text(field.Mailbox) != p.box.Address
		sameAuthor := strings.EqualFold(channel.Author(row), found.party) && tookPart(p.all, r, found.party)
		subject := row.Text(field.Subject)
		sameSubject := strings.HasSuffix(subject, m.Subject) || strings.HasSuffix(m.Subject, subject)
		if isOther && sameAuthor && sameSubject && row.Text(field.Recipients) == joinAddresses(m.To) {
			return r, nil
		}
	}
	return nil, err
}

// emailsWithID returns the visible emails that have a Message-ID, or that had it before they were sent again.
func (p *planner) emailsWithID(id string) (emails []*crm.Record, err error) {
	if sent, err := outgoing.ActivityNamedBy(p.visible, id); err != nil || sent != nil && !sent.Deleted {
		return []*crm.Record{sent}, err
	}
	for r, err := range activitiesWith(p.visible, field.MessageID, crm.TextValue(id)) {
		if err != nil || len(emails) == maxCandidates {
			return emails, err
		}
		if p.all.Row(r).Text(field.MessageID) == id { // the index ignores case
			emails = append(emails, r)
		}
	}
	return emails, nil
}

// matchCampaign returns nil unless the message answers a campaign's email to a record that the mailbox may see.
func (p *planner) matchCampaign(m *incoming, req *crm.Request) (channel.Values, error) {
	if p.Campaigns == nil || m.AutoReply || m.Bounce != nil && !m.Bounce.Failed() && !m.Bounce.Complaint {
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
