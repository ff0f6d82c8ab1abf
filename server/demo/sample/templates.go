package sample

import (
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// templateTexts has, for each language, a greeting, the closing of a letter, and the subject and body of each template.
var templateTexts = []struct {
	language, greeting, closing      string
	quote, invoice, followUp, letter [2]string
}{
	{"en", "Dear {{ recipient.first_name | customer }},", "Sincerely,",
		[2]string{"Quote {{ number }}", "Thank you for your interest. " +
			"Our quote {{ number }} for <strong>{{ total }}</strong> is attached. I am happy to answer any questions."},
		[2]string{"Invoice {{ number }}", "Invoice {{ number }} for <strong>{{ total }}</strong> is attached. Payment due: {{ due_date | on receipt }}."},
		[2]string{"Following up on our conversation", "Thank you for your time. Would a short call next week suit you to agree on the next steps?"},
		[2]string{"Our new catalog", "We enclose the new catalog of {{ letterhead.name }}. " +
			"I would be glad to send you samples or a quote for any product in it."}},
	{"fr", "Madame, Monsieur,", "Cordialement,",
		[2]string{"Devis {{ number }}", "Merci de votre intérêt. " +
			"Vous trouverez ci-joint notre devis {{ number }} d’un montant de <strong>{{ total }}</strong>. " +
			"Je reste à votre disposition pour toute question."},
		[2]string{"Facture {{ number }}", "Vous trouverez ci-joint la facture {{ number }} " +
			"d’un montant de <strong>{{ total }}</strong>. Échéance\u00a0: {{ due_date | à réception }}."},
		[2]string{"Suite à notre échange", "Merci du temps que vous m’avez accordé. " +
			"Seriez-vous disponible la semaine prochaine pour convenir des prochaines étapes\u00a0?"},
		[2]string{"Notre nouveau catalogue", "Vous trouverez ci-joint le nouveau catalogue de {{ letterhead.name }}. " +
			"Je vous enverrai volontiers des échantillons ou un devis."}},
	{"es", "Hola, {{ recipient.first_name | buenos días }}:", "Atentamente,",
		[2]string{"Cotización {{ number }}", "Gracias por su interés. " +
			"Le adjunto nuestra cotización {{ number }} por <strong>{{ total }}</strong>. " +
			"Quedo a su disposición para cualquier consulta."},
		[2]string{"Factura {{ number }}", "Le adjunto la factura {{ number }} por <strong>{{ total }}</strong>. Vencimiento: {{ due_date | a la recepción }}."},
		[2]string{"Seguimiento de nuestra conversación", "Gracias por su tiempo. " +
			"¿Le vendría bien una breve llamada la próxima semana para acordar los siguientes pasos?"},
		[2]string{"Nuestro nuevo catálogo", "Le adjuntamos el nuevo catálogo de {{ letterhead.name }}. " +
			"Con gusto le enviaré muestras o una cotización de cualquier producto."}},
	{"sk", "Dobrý deň,", "S pozdravom",
		[2]string{"Cenová ponuka {{ number }}", "ďakujeme za Váš záujem. " +
			"V prílohe posielam ponuku {{ number }} na sumu <strong>{{ total }}</strong>. " +
			"V prípade otázok sa na mňa obráťte."},
		[2]string{"Faktúra {{ number }}", "v prílohe posielam faktúru {{ number }} " +
			"na sumu <strong>{{ total }}</strong>. Splatnosť: {{ due_date | pri doručení }}."},
		[2]string{"K nášmu rozhovoru", "ďakujem za Váš čas. Vyhovoval by Vám budúci týždeň krátky hovor o ďalších krokoch?"},
		[2]string{"Náš nový katalóg", "posielame Vám nový katalóg spoločnosti {{ letterhead.name }}. Radi Vám zašleme vzorky alebo cenovú ponuku."}},
}

// messageTemplateOps creates the templates. Only the letter has a closing, because an email gets the user's signature.
func messageTemplateOps() (ops []crm.Op) {
	for _, t := range templateTexts {
		add := func(name, entity string, texts [2]string, closing string) {
			id := sharedID(catalog.MessageTemplate, name+"/"+t.language)
			ops = append(ops, create(catalog.MessageTemplate, id, text(field.Name, name), text(field.Language, t.language),
				text(field.Entity, entity), text(field.Subject, texts[0]),
				text(field.Body, "<p>"+t.greeting+"</p><p>"+texts[1]+"</p>"+closing)))
		}
		add("Quote", "quote", t.quote, "")
		add("Invoice", "invoice", t.invoice, "")
		add("Follow-up", "", t.followUp, "")
		add("Letter", "", t.letter, "<p>"+t.closing+"<br><br><br>{{ sender.name | }}<br>{{ letterhead.name }}</p>")
	}
	return ops
}
