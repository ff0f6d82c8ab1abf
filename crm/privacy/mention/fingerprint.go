package mention

import (
	"crypto/sha256"
	"encoding/hex"
	"hash"
	"slices"
	"strings"
)

// Fingerprints recognize a person's identifiers and one subject without storing them. Whoever knows Key can test a
// guess, so it must not be stored with them.
type Fingerprints struct {
	Key         string
	Identifiers []string // at most 100, of 12 bytes each
	Subject     string   // empty: none
}

const (
	maxFingerprints = 100
	maxNameWords    = 6
	// maxSubjectWords limits the work of a search. It covers a subject of about 1,500 bytes.
	maxSubjectWords = 256
)

// NewFingerprints returns the fingerprints of a subject, which may be empty, and of the certain names, email addresses
// and phone numbers among ids.
func NewFingerprints(key string, ids []Identifier, subject string) Fingerprints {
	f := Fingerprints{Key: key}
	for _, id := range ids {
		text := id.Text
		if id.Kind == Phone {
			text = id.key()
		}
		if id.Doubt == "" && id.Kind != Address && len(f.Identifiers) < maxFingerprints && !f.has(text) {
			f.Identifiers = append(f.Identifiers, f.hash(text))
		}
	}
	return f.WithSubject(subject)
}

// WithSubject returns f with the fingerprint of a subject, unless that has no words.
func (f Fingerprints) WithSubject(subject string) Fingerprints {
	if words := phrase(subject); words != "" {
		f.Subject = f.hash(words)
	}
	return f
}

func (f Fingerprints) hash(text string) string {
	return fingerprintOf(f.newHash(text))
}

func (f Fingerprints) newHash(text string) hash.Hash {
	h := sha256.New()
	h.Write([]byte(f.Key + "\x00" + text))
	return h
}

func fingerprintOf(h hash.Hash) string { return hex.EncodeToString(h.Sum(nil)[:6]) }

func (f Fingerprints) has(text string) bool { return slices.Contains(f.Identifiers, f.hash(text)) }

// HasEmail reports whether an email address is the person's.
func (f Fingerprints) HasEmail(address string) bool { return f.has(fold(address)) }

// Replace replaces the person's identifiers in s.
func (f Fingerprints) Replace(s, placeholder string) string {
	d := parse(s)
	return Replace(s, d.matches(longest(f.find(d))), placeholder)
}

// find returns all occurrences of the person's identifiers. They may overlap.
func (f Fingerprints) find(d document) (hits []hit) {
	found := map[string]*Identifier{}
	add := func(kind Kind, text string, at span) {
		if !f.has(text) {
			return
		}
		if found[text] == nil {
			found[text] = &Identifier{Kind: kind, Text: text}
		}
		hits = append(hits, hit{span: at, id: found[text]})
	}
	for i, first := range d.words {
		name := first.folded
		for _, w := range d.words[i+1 : min(i+maxNameWords, len(d.words))] {
			name += " " + w.folded
			add(Name, name, span{first.start, w.end})
		}
	}
	for _, w := range d.emails {
		add(Email, w.folded, w.span)
	}
	for n := range findNumbers(d.text) {
		add(Phone, n.key(), n.span)
	}
	return hits
}

// ReplaceSubject replaces the subject where it starts s, or follows a prefix such as "Re:" or "[CS-1]". It searches the first
// 256 words, with one hash for each possible start and end.
func (f Fingerprints) ReplaceSubject(s, placeholder string) string {
	if f.Subject == "" {
		return s
	}
	words := splitWords(s)
	words = words[:min(len(words), maxSubjectWords)]
	for i, first := range words {
		if i > 0 && !strings.ContainsAny(s[words[i-1].end:first.start], ":]") {
			continue
		}
		h := f.newHash("")
		for _, w := range words[i:] {
			h.Write([]byte(w.folded))
			if fingerprintOf(h) == f.Subject {
				return s[:first.start] + placeholder + s[w.end:]
			}
			h.Write([]byte(" "))
		}
	}
	return s
}
