// Package quoting finds the earlier message that a reply quotes. No standard defines quoting, so the rules
// follow what common mail clients write. When in doubt, they treat a line as new text.
package quoting

import (
	"regexp"
	"strings"
)

// maxMarkerBytes is the length above which a line is taken for prose.
const maxMarkerBytes = 400

var (
	separator = regexp.MustCompile(`(?i)^-{2,}\s*(original message|reply message|message d['’]origine|message original|` +
		`mensaje original|pôvodná správa|původní zpráva|ursprüngliche nachricht|messaggio originale|исходное сообщение)\s*-{2,}$`)
	forwarded = regexp.MustCompile(`(?i)^(-{2,}\s*|begin )(forwarded message|message transféré|mensaje reenviado|preposlaná správa|weitergeleitete nachricht)`)
	wrote     = regexp.MustCompile(`(?i)wrote|writes|écrit|escribió|escreveu|napísal|napsal|napisał|schrieb|schreef|scritto|skrev|написал`)
	opening   = regexp.MustCompile(`^((On|Le|El|Em|Am|Op|Il|Dňa|Dne) .*\d{4}|\d{1,4}[./-]\d\d?[./-]\d|\pL\pL \d\d?\. \d\d?\. \d{4} [ov] \d)`)
	clock     = regexp.MustCompile(`\d:\d\d|\d{4}`)
)

// The labels that common mail clients write above a forwarded or quoted email, in lowercase and separated by commas.
const (
	FromLabels = "from,de,expéditeur,von,van,da,od,fra,från,frá,lähettäjä,feladó,de la,kimden,gönderen,από,от,от кого,від," +
		"nuo,saatja,dari,từ,מאת,من,จาก,差出人,送信者,发件人,寄件者,寄件人,보낸 사람,보낸사람"
	RecipientLabels = "to,cc,bcc,reply-to,à,a,pour,copie à,répondre à,para,an,kopie,aan,komu,do,til,till,кому,копия,宛先,收件人,抄送"
	DateLabels      = "date,sent,envoyé,envoyé le,enviado,enviado el,enviada,enviada em,fecha,data,datum,dátum,gesendet,verzonden," +
		"inviato,odoslané,odesláno,wysłano,sendt,dato,skickat,lähetetty,tarih,отправлено,дата,送信日時,日付,发送时间,日期,날짜"
	SubjectLabels = "subject,objet,sujet,asunto,assunto,betreff,onderwerp,oggetto,predmet,předmět,temat,emne,ämne,aihe,tárgy," +
		"subiect,konu,θέμα,тема,נושא,الموضوع,件名,主题,主旨,제목"
)

// headerKinds maps the lowercase labels of a quoted header block to the header that they stand for.
var headerKinds = func() map[string]string {
	kinds := map[string]string{}
	for kind, labels := range map[string]string{
		"from":    FromLabels,
		"date":    DateLabels,
		"to":      RecipientLabels,
		"subject": SubjectLabels,
	} {
		for label := range strings.SplitSeq(labels, ",") {
			kinds[label] = kind
		}
	}
	return kinds
}()

// Trailing returns the index of the line at which the quote at the end of a message starts, including its
// attribution ("On Monday, Ann wrote:"). It returns len(lines) if there is no such quote, or no text before it.
// Quotes that are answered inline and messages marked as forwarded count as new text.
func Trailing(lines []string) int {
	start := len(lines)
	for i := range lines {
		if matches(forwarded, lines[i]) {
			return len(lines)
		}
		if matches(separator, lines[i]) || startsHeaders(lines[i:]) {
			start = i
			break
		}
	}
	if i := previous(lines, start); start < len(lines) && i >= 0 && strings.Trim(lines[i], "_- ") == "" {
		start = i
	}
	last := previous(lines, start)
	// Some clients put the signature below the quote.
	for i := last; i > 0 && i > last-10 && !isQuoted(lines[i]); i-- {
		if strings.TrimSpace(lines[i]) == "--" {
			last = previous(lines, i)
			break
		}
	}
	if last >= 0 && isQuoted(lines[last]) {
		for i := last; i >= 0 && isQuoted(lines[i]); i = previous(lines, i) {
			start = i
		}
		start = withAttribution(lines, start)
	}
	if previous(lines, start) < 0 {
		return len(lines)
	}
	return start
}

// Leading returns the number of lines in the quote at the start of a message whose reply is written below
// it. It returns 0 unless that quote has an attribution, is the only quote, and is followed by text.
func Leading(lines []string) int {
	end := len(lines)
	for end > 0 && !isQuoted(lines[end-1]) {
		end--
	}
	start := end
	for i := end - 1; i >= 0 && isQuoted(lines[i]); i = previous(lines, i) {
		start = i
	}
	if first := withAttribution(lines, start); first == start || previous(lines, first) >= 0 || previous(lines, len(lines)) < end {
		return 0
	}
	return end
}

// withAttribution returns the first line of the attribution of the quote at start, or start if it has none.
func withAttribution(lines []string, start int) int {
	last := previous(lines, start)
	if last < 0 || !strings.HasSuffix(strings.TrimSpace(lines[last]), ":") {
		return start
	}
	first := last
	for i := last; i >= max(0, last-2) && !isBlank(lines[i]); i-- { // a long attribution is wrapped
		if matches(opening, lines[i]) {
			first = i
			break
		}
	}
	text := strings.Join(lines[first:last+1], " ")
	if matches(wrote, text) || strings.Contains(text, "@") && matches(clock, text) {
		return first
	}
	return start
}

// startsHeaders reports whether lines start with the header block that Outlook puts above a quote.
func startsHeaders(lines []string) bool {
	seen := map[string]bool{}
	for i, line := range lines[:min(len(lines), 7)] {
		label, _, ok := strings.Cut(line[:min(len(line), 40)], ":")
		if kind := headerKinds[strings.ToLower(strings.Trim(label, "* \u00a0"))]; ok && kind != "" {
			seen[kind] = true
		} else if i == 0 {
			return false
		}
	}
	// From, To and Date alone could be an itinerary.
	return seen["from"] && seen["date"] && (seen["subject"] || seen["to"] && strings.Contains(lines[0], "@"))
}

// previous returns the index of the last line before i that is not blank, or -1.
func previous(lines []string, i int) int {
	for i--; i >= 0 && isBlank(lines[i]); i-- {
	}
	return i
}

func isBlank(line string) bool  { return strings.TrimSpace(line) == "" }
func isQuoted(line string) bool { return strings.HasPrefix(line, ">") }

func matches(re *regexp.Regexp, line string) bool {
	return len(line) <= maxMarkerBytes && re.MatchString(strings.TrimSpace(line))
}
