package quoting

import (
	"slices"
	"strings"
)

// Removal is the result of [Remove].
type Removal struct {
	Own string // the text that remains
	// Quoted has the removed lines, except the attributions and headers that the author's program put above them. Of such
	// headers, it has only the subject.
	Quoted []string
	// Cut reports that some removed lines may be the author's own.
	Cut bool
}

// Remove removes everything from text that may be a quote or its attribution. namesAuthor reports whether a line names
// someone who may be quoted. Only a run of ">" lines below an attribution is certain to be a quote. A quote without ">" has
// no visible end, so it takes the rest of the text with it.
func Remove(text string, namesAuthor func(string) bool) (r Removal) {
	lines := strings.Split(text, "\n")
	cutAt := func(first, quote int) {
		r.Quoted, r.Cut = append(r.Quoted, withoutHeaders(lines[quote:])...), true
		if rule := previous(lines, first); rule >= 0 && strings.Trim(lines[rule], "_- ") == "" {
			first = rule
		}
		lines = lines[:first]
	}
	attributed := -1 // the line that starts or continues a quote with an attribution
	for i := 0; i < len(lines); i++ {
		switch {
		case isBlank(lines[i]):
		case isMarked(lines[i]):
			if i == attributed || isMarkedAttribution(lines[i]) {
				attributed = i + 1
			} else {
				r.Cut = true
			}
			r.Quoted, lines[i] = append(r.Quoted, lines[i]), ""
		case matches(forwarded, lines[i]) && introducesMarked(lines, i): // the marks show where it ends
		case matches(forwarded, lines[i]) || matches(separator, lines[i]):
			cutAt(i, i+1)
		case startsHeaders(lines[i:]):
			cutAt(i, i)
		default:
			first := withAttribution(lines, i+1)
			if first > i {
				continue
			}
			attribution := strings.Join(lines[first:i+1], " ")
			isSigned := matches(wrote, attribution) &&
				(namesAuthor(attribution) || strings.Contains(attribution, "@") && matches(clock, attribution))
			if introducesMarked(lines, i) && (isSigned || matches(opening, lines[first])) {
				clear(lines[first : i+1])
				attributed = following(lines, i)
			} else if isSigned {
				cutAt(first, i+1)
			}
		}
	}
	lines = slices.CompactFunc(lines, func(a, b string) bool { return isBlank(a) && isBlank(b) })
	r.Own = strings.TrimSpace(strings.Join(lines, "\n"))
	return r
}

// Cites reports whether text attributes a quote, at any depth, to someone whom namesAuthor recognizes.
func Cites(text string, namesAuthor func(string) bool) bool {
	lines := strings.Split(text, "\n")
	for i := range lines {
		lines[i] = strings.TrimLeft(lines[i], "> \t")
		if label, _ := cutHeader(lines[i]); headerKinds[label] == "from" && namesAuthor(lines[i]) {
			return true
		}
		endsAttribution := !isBlank(lines[i]) && withAttribution(lines, i+1) <= i
		if endsAttribution && namesAuthor(strings.Join(lines[max(0, i-2):i+1], " ")) { // it may be wrapped
			return true
		}
	}
	return false
}

// cutHeader returns the lowercase label and the value of a line of a header block.
func cutHeader(line string) (label, value string) {
	label, value, _ = strings.Cut(line, ":")
	return strings.ToLower(strings.Trim(label, "* \u00a0")), value
}

func isMarked(line string) bool { return isQuoted(strings.TrimLeft(line, " \t")) }

// isMarkedAttribution reports whether a ">" line is an attribution. Apple Mail puts it inside the quote.
func isMarkedAttribution(line string) bool {
	text := strings.TrimSpace(strings.TrimLeft(line, "> \t"))
	return strings.HasSuffix(text, ":") && matches(opening, text) && matches(wrote, text)
}

// introducesMarked reports whether line i ends with a colon, and a ">" line follows it.
func introducesMarked(lines []string, i int) bool {
	next := following(lines, i)
	return strings.HasSuffix(strings.TrimSpace(lines[i]), ":") && next < len(lines) && isMarked(lines[next])
}

// following returns the index of the first line after i that is not blank, or len(lines).
func following(lines []string, i int) int {
	for i++; i < len(lines) && isBlank(lines[i]); i++ {
	}
	return i
}

// withoutHeaders returns a copy of lines in which the header block at the start is reduced to its subject.
func withoutHeaders(lines []string) []string {
	for i, line := range lines {
		label, value := cutHeader(line)
		switch kind := headerKinds[label]; {
		case kind == "subject":
			return slices.Concat([]string{value}, lines[i+1:])
		case kind == "" && !isBlank(line):
			return slices.Clone(lines[i:])
		}
	}
	return nil
}
