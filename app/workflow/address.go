package workflow

import (
	"cmp"
	"strings"

	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// checkAddress returns an api.CodeWorkflowStep error if the step's email has a field that is hidden from a user who set
// the address or a link on the way to it. The address could be that user's own.
func checkAddress(s scope, st *step, text mergeText, address string) error {
	for _, path := range st.outsideAddresses() {
		cells, err := s.cellsOf([]*query.Path{path})
		if strings.EqualFold(cells[len(cells)-1].value().Str(), address) {
			for _, c := range cells {
				err = cmp.Or(err, checkWriter(s, text, c))
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkWriter checks the email against the user who last wrote a cell.
func checkWriter(s scope, text mergeText, source cell) error {
	written := source.record.Cell(source.field.ID)
	if written == nil {
		return nil
	}
	const refusal = "%s.%s is hidden from the user who set %s.%s, so the email was not sent; remove the value from " +
		"the email, or have a user who may see it clear and enter the recipient again"
	c, err := hiddenFrom(s, text, written.Stamp.Actor)
	if c != nil {
		return stepError(refusal, c.entity.Name, c.field.Name, source.entity.Name, source.field.Name)
	}
	return err
}

// checkEditor checks the email against whoever last changed its template, who could put its values into a link.
func checkEditor(s scope, text mergeText, editor access.Author) error {
	const advice = "; have an administrator review and change the template at head office"
	limit, err := access.LimitOf(s.rd, editor.Node)
	if err != nil {
		return err
	}
	if !limit.Allows(s.record.Territory) {
		return stepError("the template was last changed at a branch that does not hold the record" + advice)
	}
	c, err := hiddenFrom(s, text, editor.Actor)
	if c != nil {
		return stepError("%s.%s is hidden from the user who last changed the template"+advice, c.entity.Name, c.field.Name)
	}
	return err
}

// hiddenFrom returns a cell of the text that is hidden from a user, or nil. It considers only roles, so that emails go on
// after that user moves or leaves. Fields that the portal shows are meant for customers, and always pass.
func hiddenFrom(s scope, text mergeText, actor string) (*cell, error) {
	if !strings.Contains(actor, "@") {
		return nil, nil
	}
	user, err := userByEmail(s.rd, actor)
	roles := append([]string{access.Customer}, s.rd.Row(user).Value(field.Roles).Set()...)
	for _, part := range text {
		cells, cellsErr := part.reveals(s, true)
		if err = cmp.Or(err, cellsErr); err != nil {
			return nil, err
		}
		for _, c := range cells {
			if !anyRoleShows(s, roles, c) {
				return &c, nil
			}
		}
	}
	return nil, err
}

// anyRoleShows has the same exemption as [audience.check] if all the roles hide the entity of the run's record.
func anyRoleShows(s scope, roles []string, c cell) bool {
	exempt := c.identifies(s.record)
	for _, role := range roles {
		if schema := access.RoleSchemas(s.rd.Schema())[role]; schema != nil && schema.EntityByID(c.entity.ID) != nil {
			if c.isIn(schema) {
				return true
			}
			exempt = false
		}
	}
	return exempt
}
