package catalog

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// builtinRoles are the roles of a new cluster. Each line lists entities, then the access levels for read,
// create, edit, delete, export and reveal (of encrypted fields), then optional field lists: "-" for hidden
// fields, "+" for the only visible fields and "=" for read-only fields. The "*" line applies to all
// entities that the role does not list, but does not allow changing settings.
var builtinRoles = []struct{ name, permissions string }{
	{"admin", `
		* all all all all all all`},
	{"manager", `
		* territory territory territory territory territory none
		campaign territory territory own own territory none
		letterhead territory territory territory territory territory none
		break_glass all own all none none none
		user all none none none none none`},
	{"sales", `
		* territory none none none none none
		account territory territory team own none none =credit_limit,service_level
		held_email territory none territory none none none
		contact,lead,activity,feedback,contact_role,competitor territory territory team own own none
		consent territory territory territory none none none
		opportunity,opportunity_line,quote,quote_line,order,order_line territory territory team own own none
		return_order,return_order_line,case territory territory team none none none
		message territory territory none none none none
		message_template all all own own none none`},
	{"service", `
		* territory none none none none none
		account territory none none none none none -annual_revenue,credit_limit,payment_terms
		order territory none none none none none -payment_terms,shortfall
		invoice territory none none none none none -payment_terms
		held_email territory none territory none none none
		contact,activity,feedback territory territory territory own none none
		consent territory territory territory none none none
		case,return_order,return_order_line territory territory territory own own none
		message territory territory none none none none
		message_template all all own own none none
		article,saved_reply all all all own none none
		lead,opportunity,opportunity_line,stage_change,contact_role,competitor,quote,quote_line,campaign_member,sales_target none none none none none none`},
	{"billing", `
		* territory none none none none none
		account territory none territory none territory none
		invoice,invoice_line,credit_note,credit_note_line territory territory territory territory territory none
		payment territory territory territory own territory none
		activity territory territory own own none none
		held_email territory none territory none none none
		message_template all all own own none none
		lead,opportunity,opportunity_line,stage_change,contact_role,competitor,campaign_member,sales_target none none none none none none`},
	{"shipping", `
		user,product territory none none none none none
		account territory none none none none none -annual_revenue,credit_limit,payment_terms,rating,description
		contact territory none none none none none -description,lead_source
		order territory none none none none none -` + orderFinancialFields + `
		order_line territory none none none none none -unit_price,discount,tax_code,tax_rate,amount,invoiced
		shipment,shipment_line territory territory territory own territory none
		return_order,return_order_line territory territory territory none none none`},
	{"auditor", `
		* all none none none all none
		entity,field,rule,permission,purge,break_glass all none none none all none`},
	{"data_protection", `
		* all none none none all none
		break_glass all own all none none none
		account,contact,lead,activity,feedback,case,consent,campaign_member,held_email all none all all all none
		erasure,retention_rule,processing all all all all all none`},
	// Portal customers. "own" means records that refer to the customer, and "team" means records of their
	// account. They see only the fields listed here, so a new field is hidden by default.
	{"customer", `
		contact own none own none none none +` + customerContactFields + ` =account,email
		account team none none none none none +` + customerAccountFields + `
		order team none none none none none +` + customerOrderFields + `
		invoice team none none none none none +` + customerInvoiceFields + `
		credit_note team none none none none none +number,invoice,status,credit_date,` + customerTotalFields + `
		payment team none none none none none +number,account,invoice,payment_date,amount,method,historical
		order_line team none none none none none +order,shipped,` + customerLineFields + `
		invoice_line team none none none none none +invoice,` + customerLineFields + `
		credit_note_line team none none none none none +credit_note,` + customerLineFields + `
		shipment team none none none none none +order,carrier,tracking_number,status,shipped_date,delivered_date,ship_name,shipping_address,packages
		shipment_line team none none none none none +shipment,order_line,product,line_number,quantity,description
		product territory none none none none none +code,name,unit,quantity_per_unit,description
		case own own none none none none +number,subject,status,type,contact,order,product,description,closed_at,resolution =status,closed_at,resolution
		message own own none none none none +case,body,from
		feedback own own none none none none +kind,score,comment,given_at,contact,case,order`},
}

// importingRoles may import the records that their lines in builtinRoles let them create.
var importingRoles = []string{"admin", "manager", "sales", "service", "billing"}

// orderFinancialFields are the fields of an order that the shipping role cannot see.
const orderFinancialFields = "subtotal,discount,discount_amount,tax_amount,tax_included,freight,freight_tax_rate," +
	"total,currency,price_book,payment_terms,credit_used,shortfall"

// Fields that customers can see.
const (
	customerAccountFields = "name,legal_name,registration_number,vat_number,tax_exemption,account_number,phone,website," +
		"billing_address,shipping_address"
	customerContactFields = "account,salutation,first_name,middle_name,last_name,suffix,title," +
		"email,phone,mobile_phone,home_phone,fax,mailing_address,do_not_call,has_opted_out_of_email,locale"
	customerOrderFields = "number,account,contact,status,order_date,required_date,shipped_date,ship_name," +
		"shipping_address,billing_address,purchase_order,payment_terms,shipment_status," + customerTotalFields
	customerInvoiceFields = "number,account,contact,order,status,invoice_date,due_date,shipping_address," +
		"billing_address,purchase_order,payment_terms,paid,credited,balance,payment_status," + customerTotalFields
	customerTotalFields = "currency,subtotal,discount,discount_amount,tax_amount,tax_included,freight,freight_tax_rate,total"
	customerLineFields  = "product,line_number,quantity,unit_price,discount,description,tax_code,tax_rate,amount"
)

// personalPermissions covers each user's own views, reports and similar records, in the format of
// builtinRoles. It is added to every role except customer and those with full access. A role's own line
// for an entity takes precedence.
const personalPermissions = `
		saved_view,saved_report,dashboard,dashboard_card all all own own none none
		report_schedule own own own own none none
		share all own own own none none
		break_glass own own own none none none
		favorite,follow,notification_state,mass_update,mass_update_part own own own own none none`

// RoleRequests returns one request per built-in role, which creates its permissions.
func RoleRequests(actor string) []crm.Request {
	var out []crm.Request
	for _, role := range builtinRoles {
		req, permissions := crm.Request{Actor: actor, Intent: "catalog.roles"}, role.permissions
		if role.name != "customer" && strings.TrimSpace(permissions) != "* all all all all all all" {
			permissions += personalPermissions
		}
		listed := map[string]bool{}
		for line := range strings.Lines(permissions) {
			if words := strings.Fields(line); len(words) > 0 {
				for entity := range strings.SplitSeq(words[0], ",") {
					if !listed[entity] {
						req.Ops = append(req.Ops, permissionOp(role.name, entity, words[1:]))
					}
					listed[entity] = true
				}
			}
		}
		out = append(out, req)
	}
	return out
}

// PermissionID returns the ID of a role's permission for an entity. It is deterministic, so different
// nodes create the same record.
func PermissionID(role, entity string) crm.RecordID {
	return crm.RecordID{}.Derive("right " + role + " " + entity)
}

func permissionOp(role, entity string, words []string) crm.Op {
	op := crm.Op{Kind: crm.OpCreate, Entity: crm.EntityPermission, Record: PermissionID(role, entity), Cells: []crm.Input{
		{Field: crm.PermissionRole, Value: crm.TextValue(role)}, {Field: crm.PermissionEntity, Value: crm.TextValue(entity)}}}
	actionFields := []crm.FieldID{
		crm.PermissionRead, crm.PermissionCreate, crm.PermissionEdit,
		crm.PermissionDelete, crm.PermissionExport, crm.PermissionReveal,
	}
	for i, f := range actionFields {
		op.Cells = append(op.Cells, crm.Input{Field: f, Value: crm.ChoiceValue(words[i])})
	}
	op.Cells = append(op.Cells, crm.Input{Field: crm.PermissionImport, Value: crm.ChoiceValue(importLevel(role, entity, words[1]))})
	for _, fields := range words[6:] {
		f := map[byte]crm.FieldID{'-': crm.PermissionHidden, '+': crm.PermissionVisibleFields, '=': crm.PermissionReadOnly}[fields[0]]
		op.Cells = append(op.Cells, crm.Input{Field: f, Value: crm.ChoicesValue(strings.Split(fields[1:], ",")...)})
	}
	slices.SortFunc(op.Cells, func(a, b crm.Input) int { return int(a.Field) - int(b.Field) })
	return op
}

// customEntityRoles are the roles that can edit the records of a new custom entity, besides those whose default
// permission allows it.
var customEntityRoles = []string{"sales", "service"}

// GrantNewEntities returns the ops that give customEntityRoles a permission for each entity of business data that is in
// next but not in current. A role can then create and edit the records that its default permission lets it read, and
// delete its own. Its other levels stay those of the default. current must have all permissions.
func GrantNewEntities(current, next *crm.Schema) (ops []crm.Op) {
	for _, p := range current.Permissions {
		level := func(f crm.FieldID) string { return cmp.Or(p.Value(f).Str(), "none") }
		role, read := p.Value(crm.PermissionRole).Str(), level(crm.PermissionRead)
		isDefault := p.Value(crm.PermissionEntity).Str() == crm.EveryEntity
		if !isDefault || !slices.Contains(customEntityRoles, role) || read == "none" || level(crm.PermissionCreate) != "none" {
			continue
		}
		levels := []string{read, read, read, "own", level(crm.PermissionExport), level(crm.PermissionReveal)}
		for _, e := range next.Entities {
			if e.Scope == crm.ScopeTerritory && current.EntityByID(e.ID) == nil {
				op := permissionOp(role, e.Name, levels)
				i := slices.IndexFunc(op.Cells, func(c crm.Input) bool { return c.Field == crm.PermissionImport })
				op.Cells[i].Value = crm.ChoiceValue(level(crm.PermissionImport))
				ops = append(ops, op)
			}
		}
	}
	return ops
}

// importLevel returns a built-in role's access level for importing an entity, given its level for creating it.
func importLevel(role, entity, create string) string {
	isPersonal := slices.Contains(strings.Fields(strings.ReplaceAll(personalPermissions, ",", " ")), entity)
	if isPersonal || !slices.Contains(importingRoles, role) {
		return "none"
	}
	return create
}
