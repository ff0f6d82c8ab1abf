package mention

import (
	"regexp"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm/quoting"
)

// A header is the kind of a line above a forwarded or quoted email.
type header int

const (
	noHeader header = iota
	unknownHeader
	fromHeader
	recipientHeader
	dateHeader
	subjectHeader
)

// headerLabels maps the labels that common mail clients write, as phrases, to their headers.
var headerLabels = func() map[string]header {
	labels := map[string]header{}
	for kind, list := range map[header]string{
		fromHeader:      quoting.FromLabels,
		recipientHeader: quoting.RecipientLabels,
		dateHeader:      quoting.DateLabels,
		subjectHeader:   quoting.SubjectLabels,
	} {
		for label := range strings.SplitSeq(list, ",") {
			labels[phrase(label)] = kind
		}
	}
	return labels
}()

var (
	headerLine = regexp.MustCompile(`^([\pL\pM*\x{a0} -]{1,30})[:：](.*)`)
	wrote      = regexp.MustCompile(`(?i)wrote|writes|écrit|escribió|escreveu|napísal|napsal|napisał|pisze|schrieb|schreef|scritto|` +
		`skrev|kirjoitti|írta|scris|yazdı|έγραψε|написал|пишет|写道|寫道|작성`)
	dateOrTime = regexp.MustCompile(`\d:\d\d|\b(19|20)\d\d\b`)
)

const (
	maxAttributionBytes = 400 // a longer line is prose
	maxHeaderLines      = 40
)

// A line is a line of a plain text that is not blank. Its span and text leave out the quote marks.
type line struct {
	span
	text       string
	depth      int // number of quote marks
	afterBlank bool
	header     header // what its label suggests
	value      string // follows the label

	isPersons bool  // an attribution says that the person wrote it
	doubt     Doubt // why that attribution is uncertain, if it is
}

func splitLines(s string) (lines []line) {
	at, afterBlank := 0, false
	for raw := range strings.Lines(s) {
		text := strings.TrimLeft(raw, "> \t")
		marks := raw[:len(raw)-len(text)]
		l := line{text: strings.TrimRight(text, " \t\r\n\u00a0"), depth: strings.Count(marks, ">"), afterBlank: afterBlank}
		l.span, at = span{at + len(marks), at + len(marks) + len(l.text)}, at+len(raw)
		if afterBlank = l.text == ""; afterBlank {
			continue
		}
		if m := headerLine.FindStringSubmatch(l.text); m != nil && strings.TrimSpace(m[2]) != "" {
			l.header, l.value = max(headerLabels[phrase(m[1])], unknownHeader), strings.Trim(m[2], "* \t\u00a0")
		}
		lines = append(lines, l)
	}
	return lines
}

// An attribution is what a mail client writes above a forwarded or quoted email: its headers, or a sentence such as
// "On 2 January 2027, Ann Lee wrote:".
type attribution struct {
	first, body int // indexes of its first line, and of the first line of the email
	author      string
	subject     string
	hasHeaders  bool
	isGuess     bool // it may be something else, or name someone else as the author
}

func findAttributions(lines []line) (out []attribution) {
	for i, free := 0, 0; i < len(lines); i++ {
		a, ok := headersAt(lines, i)
		if !ok {
			a, ok = sentenceAt(lines, free, i)
		}
		if ok {
			out, i = append(out, a), max(i, a.body-1)
			free = i + 1
		}
	}
	return out
}

// headersAt returns the block of headers that starts at a line, if there is one.
func headersAt(lines []line, first int) (a attribution, ok bool) {
	a = attribution{first: first, body: first, hasHeaders: true}
	if l := lines[first]; strings.HasPrefix(l.text, "--") && strings.Contains(l.text, "@") && strings.Contains(l.text, ":") {
		a.author, a.isGuess = l.text, true // some clients join the separator, the headers and the text
		return a, true
	}
	seen, dated := map[header]bool{}, false
	isNew := func(l line) bool {
		return l.header > unknownHeader && (l.header == recipientHeader || !seen[l.header])
	}
	for i := first; i < min(len(lines), first+maxHeaderLines) && lines[i].depth == lines[first].depth; i++ {
		l, next := lines[i], lines[i+1:min(len(lines), i+4)]
		resumes := slices.IndexFunc(next, func(n line) bool { return n.afterBlank || isNew(n) })
		isWrapped := i > first && !l.afterBlank && resumes >= 0 && !next[resumes].afterBlank
		isForeign := l.header == unknownHeader && !seen[fromHeader] && (i == first || !l.afterBlank)
		if !isNew(l) && !isWrapped && !isForeign {
			break
		}
		switch {
		case l.header == fromHeader && isNew(l):
			a.author = l.value
		case l.header == subjectHeader && isNew(l):
			a.subject = l.value
		case l.header == noHeader && lines[i-1].header == fromHeader:
			a.author += " " + l.text
		}
		seen[l.header], a.body, dated = true, i+1, dated || dateOrTime.MatchString(l.value)
	}
	if !seen[fromHeader] { // in any language, the sender usually comes first
		a.author, a.isGuess = lines[first].value, true
		return a, a.body-first >= 3 && dated && lines[first].header == unknownHeader
	}
	a.isGuess = !seen[dateHeader] && !seen[subjectHeader]
	return a, true
}

// sentenceAt returns the attribution that ends at the line last, if there is one. It starts at the line free or later.
func sentenceAt(lines []line, free, last int) (a attribution, ok bool) {
	text := lines[last].text
	if len(text) > maxAttributionBytes || !strings.HasSuffix(text, ":") && !strings.HasSuffix(text, "：") {
		return a, false
	}
	a = attribution{first: last, body: last + 1, author: text}
	for i := last; i > max(free, last-2) && !dateOrTime.MatchString(text) && !lines[i].afterBlank; i-- { // it may be wrapped
		if text = lines[i-1].text + " " + text; dateOrTime.MatchString(text) && strings.Contains(text, "@") {
			a.first, a.author = i-1, text
		}
	}
	hasVerb, hasDate := wrote.MatchString(a.author), dateOrTime.MatchString(a.author)
	isMarked := a.body < len(lines) && lines[a.body].depth > lines[last].depth
	a.isGuess = !hasDate || !hasVerb && !strings.Contains(a.author, "@")
	return a, hasVerb || isMarked || hasDate && strings.Contains(a.author, "@")
}

// isAuthor reports whether an attribution names the person, or may.
func (m *Matcher) isAuthor(a attribution) (doubt Doubt, ok bool) {
	hasAddress, isCertain := strings.Contains(a.author, "@"), false
	for _, found := range m.Find(a.author) {
		isAddress := found.Identifier.Kind == Email
		if isAddress || found.Identifier.Kind.IsName() && (found.Doubt == "" || !hasAddress) {
			ok, isCertain = true, isCertain || found.Doubt == "" && (isAddress || !hasAddress)
		}
	}
	if !isCertain || a.isGuess {
		return Ambiguous, ok
	}
	return "", true
}

// markAttributed marks the lines that attributions give to the person, and returns the subjects of the emails that are
// certainly theirs. isOurs means that Tradepost wrote the text, which then ends with the email that it forwards.
func (m *Matcher) markAttributed(lines []line, isOurs bool) (subjects []string) {
	all := findAttributions(lines)
	for n, a := range all {
		doubt, ok := m.isAuthor(a)
		if !ok || a.body == len(lines) {
			continue
		}
		if doubt == "" && a.subject != "" {
			subjects = append(subjects, a.subject)
		}
		depth, end := lines[a.body].depth, len(lines)
		for _, next := range all[n+1:] { // it goes on below a quote of its own
			if at := lines[next.first].depth; at < depth || at == depth && (next.body == len(lines) || lines[next.body].depth <= depth) {
				end = next.first
				break
			}
		}
		body := lines[a.body:max(a.body, end)]
		isMarked := depth > lines[a.first].depth || depth > 0 && (a.first == 0 || lines[a.first-1].depth < depth)
		certain := len(body)
		if !isMarked && (!isOurs || !a.hasHeaders || strings.Contains(a.author, " ")) {
			certain = m.certainLines(body)
		}
		for i := range body {
			if l := &body[i]; l.depth == depth {
				if l.isPersons, l.doubt = true, doubt; doubt == "" && i >= certain {
					l.doubt = Unbounded
				}
			}
		}
	}
	return subjects
}

// certainLines returns how many lines at the start of an email without quote marks are certainly the person's, although
// whoever passed it on may have written below it: those up to the person's signature, or else its only paragraph.
func (m *Matcher) certainLines(body []line) int {
	if n := m.signedLines(body); n > 0 {
		return n
	}
	if len(body) > 1 && slices.ContainsFunc(body[1:], func(l line) bool { return l.afterBlank }) {
		return 0
	}
	return len(body)
}

// signedLines returns the number of lines up to and including the person's signature, or 0 if there is none.
func (m *Matcher) signedLines(body []line) int {
	isSignature := func(l line) bool {
		words := phrase(l.text)
		return slices.ContainsFunc(m.identifiers, func(id Identifier) bool {
			first, _, _ := strings.Cut(id.Text, " ")
			return id.Kind == Name && (words == id.Text || words == first)
		})
	}
	if i := slices.IndexFunc(body, isSignature); i > 0 {
		return i + 1
	}
	return 0
}

// AttributedSubjects returns the subjects of the person's emails that a plain text forwards or quotes with their headers.
func (m *Matcher) AttributedSubjects(s string) []string {
	return m.markAttributed(splitLines(s), false)
}
