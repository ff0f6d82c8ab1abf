package app

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/store"
)

// This file limits the text that a caller can put in the audit log, which an erasure does not reach.

const redacted = "[redacted]"

var (
	emailOrPhone = regexp.MustCompile(`[^\s<(,;]+@[^\s>),;]+|\+\d[\d ()./-]{5,}\d`)
	word         = regexp.MustCompile(`[\pL\pM]{2,}`)
)

// RedactReason removes email addresses and international phone numbers from a caller's text for the audit log.
func RedactReason(text string) string {
	if !strings.ContainsAny(text, "@+") {
		return text
	}
	return emailOrPhone.ReplaceAllString(text, redacted)
}

// redactName removes the first and last name of a person from text.
func redactName(text string, e *crm.Entity, person *crm.Record) string {
	name := e.Row(person).Text(field.FirstName) + " " + e.Row(person).Text(field.LastName)
	parts := word.FindAllString(crm.FoldText(name), -1)
	return word.ReplaceAllStringFunc(text, func(w string) string {
		if slices.Contains(parts, crm.FoldText(w)) {
			return redacted
		}
		return w
	})
}

// resolveEntity moves the entity that the request names into the entry, if it exists. Until then it is arbitrary
// text, such as an email address in a wrong URL.
func (s *auditState) resolveEntity(rd *store.Reader) {
	if s.namedEntity != "" && rd.FullSchema().Entity(s.namedEntity) != nil {
		if s.entry.Entity = s.namedEntity; s.requested > 0 && len(s.entry.Records) > 0 && s.entry.Records[0].Entity == "" {
			s.entry.Records[0].Entity = s.namedEntity
		}
	}
	s.namedEntity = ""
}

// resolveEntity is [auditState.resolveEntity] for a call that has not read anything.
func (c *Call) resolveEntity() {
	if c.auditState.namedEntity == "" {
		return
	}
	// If the node cannot read, the request must still be logged, without its entity.
	_, _ = c.App.cfg.Node.Read(context.Background(), Local, func(rd *store.Reader) error {
		c.auditState.resolveEntity(rd)
		return nil
	})
}
