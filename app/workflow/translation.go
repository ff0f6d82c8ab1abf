package workflow

import (
	"cmp"
	"strings"

	"github.com/tradepost-crm/tradepost/internal/i18n"
)

// builtinEmails has the emails of the built-in definitions by language, as a line with the subject and then the body. A
// translation must have the merge fields of the English text, because an approval covers only those.
var builtinEmails = []map[string]string{{
	"en": `How did we do on case {{ number }}?
Dear {{ recipient.name | customer }},

We have closed your case {{ number }}: {{ subject }}.
How satisfied are you with our help? Rate it with one click:

{{ rating_link }}`,
	"fr": `Votre avis sur la demande {{ number }}
Bonjour {{ recipient.name | Madame, Monsieur }},

Nous avons clôturé votre demande {{ number }} : {{ subject }}.
Que pensez-vous de notre aide ? Évaluez-la en un clic :

{{ rating_link }}`,
	"es": `¿Cómo atendimos su caso {{ number }}?
Hola, {{ recipient.name | cliente }}:

Hemos cerrado su caso {{ number }}: {{ subject }}.
¿Qué le ha parecido nuestra ayuda? Valórela con un clic:

{{ rating_link }}`,
	"sk": `Ako sme vyriešili požiadavku {{ number }}?
Dobrý deň, {{ recipient.name | vážený zákazník }},

vašu požiadavku {{ number }} sme uzavreli: {{ subject }}.
Ako ste spokojní s našou pomocou? Ohodnoťte ju jedným kliknutím:

{{ rating_link }}`,
}, {
	"en": `Invoice {{ number }} is overdue
Dear {{ recipient.name | customer }},

Invoice {{ number }} was due on {{ due_date }}, and {{ balance }} is still unpaid.
If you have already paid it, please ignore this message.`,
	"fr": `La facture {{ number }} est échue
Bonjour {{ recipient.name | Madame, Monsieur }},

La facture {{ number }} est arrivée à échéance le {{ due_date }}, et il reste {{ balance }} à régler.
Si vous l’avez déjà réglée, veuillez ignorer ce message.`,
	"es": `La factura {{ number }} está vencida
Hola, {{ recipient.name | cliente }}:

La factura {{ number }} venció el {{ due_date }} y tiene un saldo pendiente de {{ balance }}.
Si ya la ha pagado, ignore este mensaje.`,
	"sk": `Faktúra {{ number }} je po splatnosti
Dobrý deň, {{ recipient.name | vážený zákazník }},

faktúra {{ number }} bola splatná {{ due_date }} a zostáva uhradiť {{ balance }}.
Ak ste ju už uhradili, túto správu ignorujte.`,
}}

// compileTranslations returns the texts of an email step by language, or nil unless it has a built-in text. Once an
// admin has changed that, the translations would say something else.
func (c *compiler) compileTranslations(item string, s *step) map[string]emailText {
	for _, texts := range builtinEmails {
		if texts["en"] != s.Subject+"\n"+strings.TrimSpace(s.Body) {
			continue
		}
		out := map[string]emailText{}
		for _, language := range i18n.Languages {
			subject, body, _ := strings.Cut(cmp.Or(texts[language], texts["en"]), "\n")
			out[language] = plainText(c.compileText(item+".subject", subject), c.compileText(item+".body", body))
		}
		return out
	}
	return nil
}
