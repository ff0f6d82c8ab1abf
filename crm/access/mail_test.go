package access_test

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

func mergeInto(e crm.EntityID, source, survivor string) crm.Op {
	return crm.MergeOp(e, recordID(source), recordID(survivor), crm.Version{Rev: crm.Pending})
}

func TestOnlyItsAuthorChangesAnUnsentMessage(t *testing.T) {
	fx := newFixture(t)
	refused := func(out crm.Outcome) { t.Helper(); fx.assertRefused(out, "rejected forbidden", "only its author") }
	email := func(field, value string) fields {
		return fields{"kind": "email", "at": "2026-11-20T10:00:00Z", "account": link("acme"), field: value}
	}
	file := func(on string) fields {
		return fields{"entity": "activity", "record": link(on), "name": "a.pdf", "size": 1}
	}
	for _, name := range []string{"acme", "twin"} {
		fx.assertAccepted(fx.editAs("sales", "create", "account", name, fields{"name": name}))
	}
	fx.assertAccepted(fx.editAs("manager", "create", "activity", "bcc", email("blind_copies", "spy@evil.test")))
	for state, next := range map[string]string{"draft": "queued", "queued": "draft", "failed": "queued", "unknown": "queued"} {
		fx.assertAccepted(fx.editAs("sales", "create", "activity", state, email("delivery", state)))
		fx.assertAccepted(fx.editAs("sales", "create", "file", state+" file", file(state)))
		for _, actor := range []string{"manager@example.com", "admin@example.com", "workflow:copy"} {
			for _, op := range []crm.Op{
				fx.op("patch", "activity", state, fields{"blind_copies": "spy@evil.test"}),
				fx.op("patch", "activity", state, fields{"delivery": next}),
				fx.op("create", "file", "added", file(state)),
				fx.op("patch", "file", state+" file", fields{"name": "a.exe"}),
				fx.op("delete", "file", state+" file", nil),
				mergeInto(catalog.Activity, "bcc", state),
				mergeInto(catalog.Activity, state, "bcc"),
			} {
				refused(fx.decide(actor, 0, op))
			}
		}
		fx.assertAccepted(fx.editAs("sales", "patch", "activity", state, fields{"body": "Mine"}))
		fx.assertAccepted(fx.editAs("cluster", "patch", "activity", state, fields{"body": "Erased"}))
	}
	fx.assertAccepted(fx.decide("manager@example.com", 0, mergeInto(catalog.Account, "acme", "twin")))
	fx.assertAccepted(fx.editAs("sales", "delete", "file", "draft file", nil))
	for _, state := range []string{"draft", "queued", "failed"} {
		fx.assertAccepted(fx.editAs("manager", "delete", "activity", state, nil))
	}
	refused(fx.editAs("manager", "restore", "activity", "queued", nil))
	refused(fx.editAs("admin", "restore", "file", "draft file", nil))
	fx.assertAccepted(fx.editAs("manager", "restore", "activity", "failed", nil))
	fx.env.AtMaster = false
	refused(fx.editAs("cluster", "patch", "activity", "unknown", fields{"body": "From a branch"}))
}

func TestTranslationsHaveOneOwner(t *testing.T) {
	fx := newFixture(t)
	const e = "message_template"
	refused := func(out crm.Outcome) { t.Helper(); fx.assertRefused(out, "rejected forbidden", "another owner") }
	text := func(name, language string) fields { return fields{"name": name, "language": language, "body": "Pay"} }
	fx.assertAccepted(fx.editAs("rival", "create", e, "deleted", text("Pay now", "de")))
	fx.assertAccepted(fx.editAs("rival", "delete", e, "deleted", nil))
	fx.assertAccepted(fx.editAs("rival", "create", e, "other", text("Other", "de")))
	fx.assertAccepted(fx.editAs("sales", "create", e, "en", text("Pay now", "en")))
	fx.assertAccepted(fx.editAs("cluster", "create", e, "unowned", text("Invoice", "en")))
	for _, name := range []string{"Pay now", "PAY NOW", " Pay\u00a0 now ", "Páy now", "Invoice"} {
		for _, owner := range []any{nil, link("sales"), link("rival")} {
			refused(fx.editAs("rival", "create", e, "new", fields{"name": name, "body": "Pay me", "entity": "lead", "owner": owner}))
		}
		refused(fx.editAs("rival", "patch", e, "other", fields{"name": name}))
	}
	refused(fx.editAs("rival", "restore", e, "deleted", nil))
	refused(fx.editAs("admin", "restore", e, "deleted", nil))

	fx.assertAccepted(fx.editAs("manager", "create", e, "unowned fr", text("Invoice", "fr")))
	fx.assertAccepted(fx.editAs("manager", "create", e, "fr", text("Pay now", "fr")))
	fx.assertAccepted(fx.editAs("sales", "patch", e, "fr", fields{"body": "Payez"}))
	fx.assertAccepted(fx.editAs("sales", "create", e, "es", text("Pay now", "es")))
	fx.assertAccepted(fx.editAs("cluster", "patch", "user", "sales", fields{"active": false}))
	fx.assertAccepted(fx.editAs("manager", "patch", e, "en", fields{"owner": link("mate")}))
	if got := fx.ownerOf(e, recordID("es")); got != link("mate") {
		t.Errorf("a translation of a reassigned template belongs to %q", got)
	}
}

func TestAWorkflowsDraftBelongsToItsFirstOwner(t *testing.T) {
	fx := newFixture(t)
	refused := func(out crm.Outcome) { t.Helper(); fx.assertRefused(out, "rejected forbidden", "only its author") }
	draft := fields{"kind": "email", "at": "2026-11-20T10:00:00Z", "delivery": "draft"}
	edit, send := fields{"body": "Changed"}, fields{"delivery": "queued"}
	fx.assertAccepted(fx.decide("workflow:offer", 0, fx.op("create", "activity", "unowned", draft)))
	refused(fx.editAs("admin", "patch", "activity", "unowned", edit))
	fx.assertAccepted(fx.editAs("admin", "patch", "activity", "unowned", send))

	draft["owner"] = link("sales")
	fx.assertAccepted(fx.decide("workflow:offer", 0, fx.op("create", "activity", "owned", draft)))
	refused(fx.editAs("admin", "patch", "activity", "owned", send))
	fx.assertAccepted(fx.editAs("sales", "patch", "activity", "owned", edit))
	fx.assertAccepted(fx.editAs("sales", "patch", "activity", "owned", send))
	for _, owner := range []any{link("admin"), nil} {
		fx.assertAccepted(fx.editAs("admin", "patch", "activity", "owned", fields{"owner": owner}))
		refused(fx.editAs("admin", "patch", "activity", "owned", fields{"delivery": "draft"}))
	}

	fx.assertAccepted(fx.editAs("admin", "create", "activity", "personal", draft))
	refused(fx.editAs("sales", "patch", "activity", "personal", edit))
}

func TestATemplateNameCannotBeTakenOver(t *testing.T) {
	const e = "message_template"
	text := func(name string) fields { return fields{"name": name, "body": "Pay"} }
	for entity, reference := range map[string]fields{
		"campaign": {"name": "News", "template": "Thanks"},
		"mailbox":  {"address": "help@example.com", "template": "Thanks"},
	} {
		fx := newFixture(t)
		refused := func(out crm.Outcome) { t.Helper(); fx.assertRefused(out, "rejected forbidden", "still in use") }
		fx.assertAccepted(fx.editAs("sales", "create", e, "original", text("Thanks")))
		fx.assertAccepted(fx.editAs("cluster", "create", entity, "reference", reference))
		fx.assertAccepted(fx.editAs("sales", "delete", e, "original", nil))
		fx.assertAccepted(fx.editAs("rival", "create", e, "other", text("Other")))
		refused(fx.editAs("rival", "create", e, "new", text("THANKS")))
		refused(fx.editAs("rival", "patch", e, "other", text("Thanks")))
		fx.assertAccepted(fx.editAs("sales", "restore", e, "original", nil))
		fx.assertAccepted(fx.editAs("sales", "create", e, "translation", text("Thanks")))
		for _, name := range []string{"Thanks\u200b", "Tha\u00adnks", "Thanks\u3164"} {
			fx.assertRefused(fx.editAs("rival", "create", e, "new", text(name)), "rejected "+string(crm.CodeInvalid), "invisible")
		}
	}
}
