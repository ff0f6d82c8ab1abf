package catalog

import (
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// stockRoles are the roles that a cluster begins with. A line is the entities, how far the role
// may read, create, edit, delete and export them and reveal what is sealed in them, and then the
// fields that it does not see, with a minus, or the only ones that it sees, with a plus, and those that it
// does not enter, with "=".
// Entities that a role does not name it has as its line "*".
var stockRoles = []struct{ name, rights string }{
	{"admin", `
		* all all all all all all`},
	{"manager", `
		* territory territory territory territory territory none
		emergency all own all none none none
		user all none none none none none`},
	{"sales", `
		* territory none none none none none
		account territory territory team own none none =credit_limit,service_level
		contact,lead,activity,feedback,contact_role,competitor territory territory team own own none
		consent territory territory territory none none none
		opportunity,opportunity_line,quote,quote_line,order,order_line territory territory team own own none
		return_order,return_order_line,case territory territory team none none none
		message territory territory none none none none`},
	{"service", `
		* territory none none none none none
		account territory none none none none none -annual_revenue,credit_limit,payment_terms
		contact,activity,feedback territory territory territory own none none
		consent territory territory territory none none none
		case,return_order,return_order_line territory territory territory own own none
		message territory territory none none none none
		article all all all own none none
		lead,opportunity,opportunity_line,stage_change,contact_role,competitor,quote,quote_line none none none none none none`},
	{"billing", `
		* territory none none none none none
		account territory none territory none territory none
		invoice,invoice_line,credit_note,credit_note_line,payment territory territory territory own territory none
		activity territory territory own own none none
		lead,opportunity,opportunity_line,stage_change,contact_role,competitor none none none none none none`},
	{"shipping", `
		user,product territory none none none none none
		account territory none none none none none -annual_revenue,credit_limit,payment_terms,rating,description
		contact territory none none none none none -description,lead_source
		order territory none none none none none -subtotal,discount,discount_amount,tax_amount,tax_included,freight,freight_tax_rate,total,currency,price_book,credit_limit,credit_used,lacking
		order_line territory none none none none none -unit_price,discount,tax_rate,amount,invoiced
		shipment,shipment_line territory territory territory own territory none
		return_order,return_order_line territory territory territory none none none`},
	{"auditor", `
		* all none none none all none
		entity,field,rule,right,purge,emergency all none none none all none`},
	{"data_protection", `
		* all none none none all none
		emergency all own all none none none
		account,contact,lead,activity,feedback,case,consent all none all all all none
		erasure,retention_rule,processing all all all all all none`},
	// Customers who serve themselves: own is what names them, team what is of their account. They see
	// the fields that are named here and no others, so that what somebody adds is not theirs by itself.
	{"customer", `
		contact own none own none none none +account,salutation,first_name,middle_name,last_name,suffix,title,email,phone,mobile_phone,home_phone,fax,mailing_address,do_not_call,has_opted_out_of_email,locale =account,email
		account team none none none none none +name,account_number,phone,website,billing_address,shipping_address
		order team none none none none none +number,account,contact,status,order_date,required_date,shipped_date,ship_name,shipping_address,billing_address,purchase_order,payment_terms,shipment_status,` + sums + `
		invoice team none none none none none +number,account,contact,order,status,invoice_date,due_date,shipping_address,billing_address,purchase_order,payment_terms,paid,credited,balance,payment_status,` + sums + `
		credit_note team none none none none none +number,invoice,status,credit_date,` + sums + `
		order_line team none none none none none +order,shipped,` + position + `
		invoice_line team none none none none none +invoice,` + position + `
		credit_note_line team none none none none none +credit_note,` + position + `
		shipment team none none none none none +order,carrier,tracking_number,status,shipped_date,delivered_date,ship_name,shipping_address,packages
		shipment_line team none none none none none +shipment,order_line,product,line_number,quantity,description
		product territory none none none none none +code,name,unit,quantity_per_unit,description
		case own own none none none none +number,subject,status,type,contact,order,product,description,closed_at,resolution =status,closed_at,resolution
		message own own none none none none +case,body,from
		feedback own own none none none none +kind,score,comment,given_at,contact,case,order`},
	// Who has no role yet may what everybody could before there were roles. An admin closes it.
	{"unassigned", `
		* all all all all all all`},
}

// What customers see of a document, and of a line of one.
const (
	sums     = "currency,subtotal,discount,discount_amount,tax_amount,tax_included,freight,total"
	position = "product,line_number,quantity,unit_price,discount,description,tax_rate,amount"
)

// personal is what everybody keeps for himself, who has a role that does not say otherwise.
const personal = `
		saved_view,saved_report,dashboard,dashboard_card all all own own none none
		report_schedule own own own own none none
		share all own own own none none
		emergency own own own none none none
		favourite,mass_update,mass_update_part own own own own none none`

// Roles returns the rights of the stock roles, a request each.
func Roles(actor string) []crm.Request {
	var out []crm.Request
	for _, role := range stockRoles {
		req, rights := crm.Request{Actor: actor, Intent: "catalog.roles"}, role.rights
		if role.name != "customer" && strings.TrimSpace(rights) != "* all all all all all all" {
			rights += personal
		}
		named := map[string]bool{}
		for line := range strings.Lines(rights) {
			if words := strings.Fields(line); len(words) > 0 {
				for entity := range strings.SplitSeq(words[0], ",") {
					if !named[entity] {
						req.Ops = append(req.Ops, right(role.name, entity, words[1:]))
					}
					named[entity] = true
				}
			}
		}
		out = append(out, req)
	}
	return out
}

// RightID is the id of the right that a role has for an entity: made once, wherever that is done.
func RightID(role, entity string) crm.RecordID {
	return crm.RecordID{}.Derive("right " + role + " " + entity)
}

func right(role, entity string, words []string) crm.Op {
	op := crm.Op{Kind: crm.OpCreate, Entity: crm.EntityRight, Record: RightID(role, entity), Cells: []crm.Input{
		{Field: crm.RightRole, Value: crm.TextValue(role)}, {Field: crm.RightEntity, Value: crm.TextValue(entity)}}}
	for i, f := range []crm.FieldID{crm.RightRead, crm.RightCreate, crm.RightEdit, crm.RightDelete, crm.RightExport, crm.RightReveal} {
		op.Cells = append(op.Cells, crm.Input{Field: f, Value: crm.ChoiceValue(words[i])})
	}
	for _, fields := range words[6:] {
		f := map[byte]crm.FieldID{'-': crm.RightHidden, '+': crm.RightOnly, '=': crm.RightFixed}[fields[0]]
		op.Cells = append(op.Cells, crm.Input{Field: f, Value: crm.ChoicesValue(strings.Split(fields[1:], ",")...)})
	}
	slices.SortFunc(op.Cells, func(a, b crm.Input) int { return int(a.Field) - int(b.Field) })
	return op
}
