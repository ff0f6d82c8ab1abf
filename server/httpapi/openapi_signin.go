package httpapi

import "net/http"

// signInOps are the paths of sign-in.
var signInOps = []fixedOp{
	{method: "post", path: "/api/v1/session", id: "sign_in", summary: "Sign in: by e-mail address and password, and a code if the account has one; by the answer of a passkey; or by an invitation and a new password", body: "Proof", status: http.StatusCreated},
	{method: "get", path: "/api/v1/session", id: "session", summary: "The session of this request"},
	{method: "delete", path: "/api/v1/session", id: "sign_out", summary: "Sign out", status: http.StatusNoContent},
	{method: "post", path: "/api/v1/session/passkey", id: "begin_passkey", summary: "What the browser is to ask a passkey"},
	{method: "post", path: "/api/v1/session/confirm", id: "confirm", summary: "Prove anew who you are, which exports and what admins do ask for", body: "Proof"},
	{method: "get", path: "/api/v1/sessions", id: "sessions", summary: "Who is signed in at this node: you, or everybody for who has all rights", params: [][2]string{{"actor", "Of this e-mail address"}}},
	{method: "delete", path: "/api/v1/sessions/{id}", id: "end_session", summary: "End a session", status: http.StatusNoContent},
	{method: "get", path: "/api/v1/sign-ins", id: "sign_ins", summary: "How each user signs in, and when he was last at this node"},
	{method: "get", path: "/api/v1/credentials", id: "credentials", summary: "How you prove who you are"},
	{method: "post", path: "/api/v1/credentials", id: "add_credential", summary: "A new password, passkey or telephone", body: "NewCredential", status: http.StatusCreated},
	{method: "post", path: "/api/v1/credentials/begin", id: "begin_credential", summary: "What a new passkey or telephone is made of", body: "NewCredential"},
	{method: "delete", path: "/api/v1/credentials/{id}", id: "drop_credential", summary: "Remove a password, passkey or telephone", status: http.StatusNoContent},
	{method: "post", path: "/api/v1/user/{id}/password", id: "set_password", summary: "Give a user a new password", body: "NewPassword", status: http.StatusNoContent},
	{method: "post", path: "/api/v1/user/{id}/invitation", id: "invite", summary: "A link with which a user can set a password once: in the answer, or with {\"mail\": true} in a letter to him", body: "Object", status: http.StatusCreated},
	{method: "post", path: "/api/v1/contact/{id}/invitation", id: "invite_customer", summary: "Let a contact use the portal: the node sends a link, or the answer has it if the node sends no mail", body: "Object", status: http.StatusCreated},
	{method: "post", path: "/api/v1/user/{id}/sign-out", id: "sign_out_user", summary: "Sign a user out at every node", status: http.StatusNoContent},
}

// signInSchemas are the components of signInOps.
func signInSchemas() object {
	text := object{"type": "string"}
	password := object{"type": "string", "format": "password", "minLength": 12}
	return object{
		"Proof": object{"type": "object", "additionalProperties": false, "properties": object{"email": text, "password": text,
			"code": object{"type": "string", "description": "of the telephone, or a recovery code"}, "passkey": object{"type": "object", "description": "what navigator.credentials.get answered"}, "invitation": text}},
		"NewCredential": object{"type": "object", "required": []string{"kind"}, "additionalProperties": false, "properties": object{"kind": object{"enum": []string{"password", "passkey", "totp"}}, "name": text,
			"password": password, "code": text, "passkey": object{"type": "object", "description": "what navigator.credentials.create answered"}}},
		"NewPassword": object{"type": "object", "required": []string{"password"}, "additionalProperties": false, "properties": object{"password": password}},
	}
}
