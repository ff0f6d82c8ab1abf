package workflow

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// checkAddress returns an api.CodeWorkflowStep error if the step's email has a field that is hidden from a user who set
// the address or a link on the way to it. The address could be that user's own.
func checkAddress(s scope, st *step, address string) error {
	for _, path := range st.outsideAddresses() {
		cells, err := s.cellsOf([]*query.Path{path})
		if strings.EqualFold(cells[len(cells)-1].value().Str(), address) {
			for _, c := range cells {
				err = cmp.Or(err, checkWriter(s, st, c))
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkWriter checks the email against the user who last wrote a cell. It considers only roles, so that an address stays
// usable after that user moves or leaves. Fields that the portal shows are meant for customers, and always pass.
func checkWriter(s scope, st *step, source cell) error {
	written := source.record.Cell(source.field.ID)
	if written == nil || !strings.Contains(written.Stamp.Actor, "@") {
		return nil
	}
	roles := []string{access.Customer}
	user, err := userByEmail(s.rd, written.Stamp.Actor)
	if user != nil {
		roles = append(roles, s.rd.Row(user).Value(field.Roles).Set()...)
	}
	const refusal = "%s.%s is hidden from the user who set %s.%s, so the email was not sent; remove the value from " +
		"the email, or have a user who may see it clear and enter the recipient again"
	for _, part := range slices.Concat(st.subject, st.body) {
		cells, cellsErr := part.reveals(s, true)
		if err = cmp.Or(err, cellsErr); err != nil {
			return err
		}
		for _, c := range cells {
			if !anyRoleShows(s, roles, c) {
				return stepError(refusal, c.entity.Name, c.field.Name, source.entity.Name, source.field.Name)
			}
		}
	}
	return err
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
