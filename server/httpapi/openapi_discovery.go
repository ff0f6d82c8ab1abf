package httpapi

// discoveryOps are the operations on which nodes serve clients.
var discoveryOps = []fixedOp{
	{method: "get", path: "/api/v1/discovery", id: "discover", summary: "The nodes that serve a role and hold a site's territories, the nearest healthy one first", params: [][2]string{
		{"role", "application, or platform, which is the default"}, {"site", "Of the client; default: this node's"},
		{"key", "Decides when the client is shifted; default: his name"}, {"after", "Seq of an edit at this node, which the mark of the answer is to cover"}}},
	{method: "post", path: "/api/v1/nodes/{node}/serve", id: "set_node", summary: "Set a node's address for clients (url) and its roles (services)", body: "Object"},
	{method: "post", path: "/api/v1/nodes/{node}/drain", id: "drain_node", summary: "Have a node send its clients elsewhere; with force also if there is no other", body: "Object"},
	{method: "post", path: "/api/v1/nodes/{node}/resume", id: "resume_node", summary: "End a drain, and withdraw a restart", body: "Object"},
	{method: "post", path: "/api/v1/nodes/{node}/restart", id: "restart_node", summary: "Have a node run the program on its disk; with force also if the quorum is lost meanwhile", body: "Object"},
}
