package httpapi

import "github.com/tradepost-crm/tradepost/crm"

// customerPaths are the paths that an entity has beside those that all have.
func customerPaths(e *crm.Entity) map[string]object {
	one := "/api/v1/" + e.Name + "/{id}"
	op := func(verb, summary, body string, params []string, answers object) object {
		return operation(e.Name, verb+"_"+e.Name, summary, body, params, answers)
	}
	reads := []string{"Consistency", "Session"}
	follow := func(verb, summary, made string) object {
		return object{"parameters": []object{parameter("ID")}, "post": op(verb, summary, "FollowUp", []string{"Wait", "Timeout", "Consistency", "Session"},
			object{"200": answer("The "+made+", and then the "+e.Name, ref("Written")), "202": answer("Saved here; the master's decision took longer than timeout", ref("Written"))})}
	}
	switch e.Name {
	case "quote":
		return map[string]object{one + "/order": follow("order", "Make an order of an accepted quote", "order")}
	case "order":
		return map[string]object{
			one + "/ship":    follow("ship", "Ship what is left of an order, or some of it", "shipment"),
			one + "/invoice": follow("invoice", "Invoice what is left of an order, or some of it", "invoice"),
		}
	case "invoice":
		return map[string]object{one + "/credit": follow("credit", "Take an invoice back, or some of it", "credit note")}
	case "account", "contact":
		get := op("overview", "All that there is to know of one "+e.Label+", of one moment: people, open opportunities, orders, invoices, cases, feedback and activities", "", reads, object{"200": answer("The customer", ref("Overview"))})
		get["parameters"] = append(get["parameters"].([]object), object{"in": "query", "name": "limit", "description": "Records that a section shows, 10 by default", "schema": object{"type": "integer", "minimum": 1, "maximum": maxSection}})
		return map[string]object{one + "/overview": {"parameters": []object{parameter("ID")}, "get": get}}
	case "lead":
		return map[string]object{
			one + "/likenesses": {"parameters": []object{parameter("ID")},
				"get": op("compare", "Accounts and contacts that a lead may be", "", reads, object{"200": answer("The likeliest first", ref("Likenesses"))})},
			one + "/convert": {"parameters": []object{parameter("ID")},
				"post": op("convert", "Make an account, a contact and an opportunity of a lead", "Conversion", []string{"Wait", "Timeout", "Consistency", "Session"},
					object{"200": answer("What the lead has become, and then the lead", ref("Written")), "202": answer("Saved here; the master's decision took longer than timeout", ref("Written"))})},
		}
	}
	return nil
}

// customerSchemas are the components of customerPaths.
func customerSchemas() object {
	text := object{"type": "string"}
	likeness := object{"type": "array", "items": object{"type": "object", "required": []string{"id", "title", "reasons"}, "properties": object{
		"id": text, "title": text, "reasons": object{"type": "array", "items": text, "description": "why it may be the same, as \"same name\""}}}}
	choice := object{"type": "string", "description": `id of one that there is, or "new"; left out: a new one, unless one resembles the lead, which is an error of code resembles`}
	records := func(entity string) object {
		return object{"type": "array", "items": ref(entity)}
	}
	section := func(items object) object {
		return object{"type": "object", "required": []string{"items", "more"}, "properties": object{"items": items, "more": object{"type": "integer", "description": "how many are not shown, counted up to about 10,000"},
			"next": object{"type": "string", "description": `of the activities: cursor of GET /api/v1/activity?filter=account == "ID"&sort=-at`}}}
	}
	order := object{"type": "object", "required": []string{"record", "days_late", "lines", "shipments"}, "properties": object{"record": ref("order"),
		"days_late": object{"type": "integer", "description": "by how many days it left after the required date, or has not left yet"}, "lines": records("order_line"), "shipments": records("shipment")}}
	money := object{"type": "object", "properties": object{"amount": text, "currency": text}}
	return object{
		"Overview": object{"type": "object", "required": []string{"record", "opportunities", "orders", "invoices", "balance", "cases", "feedback", "activities"}, "properties": object{
			"record": object{"anyOf": []object{ref("account"), ref("contact")}}, "account": ref("account"), "people": section(records("contact")), "opportunities": section(records("opportunity")),
			"orders": section(object{"type": "array", "items": order}), "invoices": section(records("invoice")),
			"balance":     object{"type": "array", "description": "what is left of all issued invoices, one a currency", "items": object{"type": "object", "properties": object{"balance": money, "overdue": money}}},
			"in_all":      object{"type": "object", "description": "of several currencies: what they come to at the newest exchange rates", "properties": object{"balance": money, "overdue": money}},
			"rates_since": object{"type": "string", "format": "date", "description": "the day of the oldest exchange rate in in_all"},
			"unrated":     object{"type": "array", "description": "currencies without an exchange rate, so that there is no in_all", "items": object{"type": "string"}},
			"cases":       section(records("case")), "feedback": section(records("feedback")), "activities": section(records("activity"))}},
		"Likenesses": object{"type": "object", "required": []string{"accounts", "contacts"}, "properties": object{"accounts": likeness, "contacts": likeness}},
		"Conversion": object{"type": "object", "additionalProperties": false, "properties": object{"account": choice, "contact": choice,
			"opportunity": object{"type": "object", "description": "what is known of it"}, "no_opportunity": object{"type": "boolean"}}},
		"FollowUp": object{"type": "object", "description": "What one person asks for twice in the same words is made once, and then refused with the code already_exists; fields that differ, such as external_id, make another", "additionalProperties": false, "properties": object{
			"lines":   object{"type": "object", "description": `how much of which line, by its number or id: {"1":"3","2":null}; null: all that is left of it. Left out: all that is left of all lines`},
			"shipped": object{"type": "boolean", "description": "an invoice: only of what has gone out"},
			"fields":  object{"type": "object", "description": "of what is made; they go before what follows from the document"}}},
	}
}
