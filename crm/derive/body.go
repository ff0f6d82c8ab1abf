package derive

import (
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// clearStaleHTML removes the HTML of an activity when it no longer belongs to the text. Otherwise it would still show
// what a user has removed, such as a password. It also limits the two together, so that one mutation can rewrite them.
func clearStaleHTML(d *decide.Draft) error {
	for was, now := range d.Changes() {
		e := entityOf(d, now)
		if e.name() != "activity" {
			continue
		}
		body, html := e.Field(field.Body), e.Field(field.HTML)
		switch {
		case body == nil || html == nil || now.Value(html.ID).IsNull():
		case was != nil && isStaleHTML(d, was, now, body, html):
			d.Set(now, html.ID, crm.Value{})
		case now.Value(body.ID).Len()+now.Value(html.ID).Len() > crm.MaxLongText:
			const message = "the text is too long; shorten it, or attach it as a file"
			return d.Refuse(&crm.Error{Code: crm.CodeTooLarge, Item: html.Name, Message: message})
		}
	}
	return nil
}

func isStaleHTML(d *decide.Draft, was, now *crm.Record, body, html *crm.Field) bool {
	text := now.Value(body.ID)
	textChanged, htmlChanged := !was.Value(body.ID).Equal(text), !was.Value(html.ID).Equal(now.Value(html.ID))
	if textChanged || !htmlChanged {
		return textChanged && !htmlChanged
	}
	// New HTML belongs to another text if it comes from a merged record, or if the text of its edit lost a conflict.
	isOtherText := func(c crm.Input) bool { return c.Field == body.ID && !c.Value.Equal(text) }
	return !d.SetByOp(now, html) || slices.ContainsFunc(d.Mutation().Ops, func(op crm.Op) bool {
		return op.Ref() == now.Ref() && slices.ContainsFunc(op.Cells, isOtherText)
	})
}

// clearStaleDescriptions removes a case's description if it is a copy of text that was edited in the incoming message.
// An erasure redacts the description itself, along with its history.
func clearStaleDescriptions(d *decide.Draft) error {
	cases := d.Schema().Entity("case")
	if cases == nil || cases.Field(field.Description) == nil {
		return nil
	}
	for was, now := range d.Changes() {
		e := entityOf(d, now)
		if e.name() != "activity" || was == nil || was.ErasureRev() != now.ErasureRev() {
			continue
		}
		body, link, direction := e.Field(field.Body), e.Field(field.Case), e.Field(field.Direction)
		if body == nil || link == nil || direction == nil || was.Value(direction.ID).Str() != "in" {
			continue
		}
		before, after := was.Value(body.ID).Str(), now.Value(body.ID).Str()
		if before == after || was.Value(link.ID).IsNull() {
			continue
		}
		c, err := d.Record(cases.ID, was.Value(link.ID).Link())
		if err != nil {
			return err
		} else if c == nil || c.Deleted {
			continue
		}
		copied := cases.Row(c).Cell(field.Description)
		if copied == nil || copied.Stamp.Actor != was.Value(crm.FieldCreatedBy).Str() {
			continue
		}
		if text := copied.Value.Str(); strings.Contains(before, text) && !strings.Contains(after, text) {
			d.Set(c, copied.Field, crm.Value{})
		}
	}
	return nil
}
