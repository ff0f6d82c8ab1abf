package sample

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
)

const (
	sentCampaign     = "New catalog"
	sentCampaignAge  = 150 // days
	campaignTemplate = "Catalog announcement"
)

func (c *Company) campaignTime() time.Time { return c.now.AddDate(0, 0, -sentCampaignAge) }

// campaignOps creates a completed campaign, a draft that is ready to send, and their template.
func (c *Company) campaignOps() (ops []crm.Op) {
	for _, t := range [][3]string{
		{"en", "Our new catalog is here", "<p>Hello {{recipient.first_name}},</p>" +
			"<p>Our new catalog has <strong>40 new products</strong>. Reply to this email for free samples.</p>"},
		{"fr", "Notre nouveau catalogue est arrivé", "<p>Bonjour {{recipient.first_name}},</p>" +
			"<p>Notre catalogue compte <strong>40 nouveaux produits</strong>. " +
			"Répondez à cet e-mail pour recevoir des échantillons gratuits.</p>"},
		{"es", "Ya está aquí nuestro nuevo catálogo", "<p>Hola, {{recipient.first_name}}:</p>" +
			"<p>Nuestro catálogo tiene <strong>40 productos nuevos</strong>. " +
			"Responda a este correo para recibir muestras gratuitas.</p>"},
	} {
		id := sharedID(catalog.MessageTemplate, campaignTemplate+t[0])
		ops = append(ops, create(catalog.MessageTemplate, id,
			text(field.Name, campaignTemplate), text(field.Language, t[0]), text(field.Subject, t[1]), text(field.Body, t[2])))
	}
	campaign := func(name string, cells ...cell) crm.Op {
		cells = append(cells, link(field.Owner, Admin.ID), text(field.Name, name), text(field.Template, campaignTemplate))
		return create(catalog.Campaign, sharedID(catalog.Campaign, name), cells...)
	}
	at := c.campaignTime()
	completed := campaign(sentCampaign, createdAt(at), choice(field.Status, "completed"), instant(field.SendAt, at),
		instant(field.StartedAt, at), instant(field.FinishedAt, at), cell{field.Cost, money(1200_00, &unknownCountry)})
	draft := campaign("Free samples", text(field.Description, "Offer samples to the newsletter's subscribers."),
		text(field.Exclude, `account.rating == "cold"`))
	return append(ops, completed, draft)
}

// addCampaignMembers subscribes most contacts to the newsletter, and adds them to the completed campaign.
func (a *accountGenerator) addCampaignMembers() {
	a.beginStep()
	at := a.company.campaignTime()
	scenarios := []string{
		"replied", "sent", "no_consent", "sent", "sent", "unsubscribed", "sent", "sent", "replied", "sent", "sent",
	}
	for _, c := range a.contacts {
		scenario := nextRoundRobin(a, "campaign", a.Name, scenarios)
		address, respondedAt := cell{field.Email, crm.EmailValue(c.email(a.business.domain))}, at.Add(26*time.Hour)
		result := []cell{choice(field.Status, "sent"), instant(field.SentAt, at)}
		if scenario == "no_consent" {
			result = []cell{choice(field.Status, "skipped"), choice(field.SkipReason, scenario)}
		} else {
			a.add(catalog.Consent, c.id.Derive("consent"), a.created, link(field.Contact, c.id),
				text(field.Purpose, "newsletter"), text(field.Source, "Website"), instant(field.Given, a.created))
		}
		switch {
		case a.created.After(at):
			continue
		case scenario == "replied":
			result = append(result, instant(field.RepliedAt, respondedAt))
		case scenario == "unsubscribed":
			result = append(result, instant(field.UnsubscribedAt, respondedAt))
			optOut := create(catalog.Contact, c.id, boolean(field.HasOptedOutOfEmail, true))
			optOut.Kind = crm.OpFill
			a.steps[len(a.steps)-1] = append(a.steps[len(a.steps)-1], optOut)
		}
		result = append(result, link(field.Campaign, sharedID(catalog.Campaign, sentCampaign)), link(field.Contact, c.id), address)
		a.add(catalog.CampaignMember, c.id.Derive("member"), at, result...)
	}
}

// sourceCampaign attributes some of the leads and opportunities that followed the completed campaign to it.
func (a *accountGenerator) sourceCampaign(created time.Time) cell {
	if at := a.company.campaignTime(); created.Before(at) || created.After(at.AddDate(0, 0, 90)) {
		return cell{field: field.Campaign}
	}
	return link(field.Campaign, sharedID(catalog.Campaign, sentCampaign))
}
