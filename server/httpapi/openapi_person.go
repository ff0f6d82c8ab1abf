package httpapi

// personOps are the operations on all that is about somebody.
var personOps = []fixedOp{
	{method: "get", path: "/api/v1/person/find", id: "find_person", summary: "Contacts and leads with an e-mail address, telephone number, whole name or id", params: [][2]string{{"q", "What they say of themselves"}}},
	{method: "get", path: "/api/v1/person/export", id: "export_person", summary: "All that is known of somebody, and who has looked at it here", params: [][2]string{{"of", "Contacts and leads that are the person, entity:id each, with commas"}}},
	{method: "post", path: "/api/v1/person/erase", id: "erase_person", summary: "Erase somebody in every branch, or say what that would do", body: "Forgetting"},
	{method: "get", path: "/api/v1/person/receipt", id: "person_receipt", summary: "Which nodes have forgotten, as the node signs it", params: [][2]string{{"id", "Of the erasure"}}},
	{method: "get", path: "/api/v1/person/retention", id: "retention", summary: "What each retention rule would do now"},
}

// personSchemas are the components of personOps.
func personSchemas() object {
	return object{"Forgetting": object{"type": "object", "required": []string{"of"}, "additionalProperties": false, "properties": object{
		"of": object{"type": "array", "items": object{"type": "string"}, "description": "contacts and leads, entity:id each"}, "reason": object{"type": "string", "description": "without a name: it is on the receipt"},
		"preview": object{"type": "boolean"}, "force": object{"type": "boolean", "description": "also if something is under way with the person"}}}}
}
