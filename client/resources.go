package client

// Analytics returns the operations on analyses.
func (c *Client) Analytics() Analytics { return Analytics{c} }

// Anomalies returns the operations on anomalies.
func (c *Client) Anomalies() Anomalies { return Anomalies{c} }

// Backups returns the operations on backups.
func (c *Client) Backups() Backups { return Backups{c} }

// BreakGlass returns the operations on break-glass access.
func (c *Client) BreakGlass() BreakGlass { return BreakGlass{c} }

// Campaigns returns the operations on campaigns.
func (c *Client) Campaigns() Campaigns { return Campaigns{c} }

// Certificates returns the operations on certificates.
func (c *Client) Certificates() Certificates { return Certificates{c} }

// Channels returns the operations on channels.
func (c *Client) Channels() Channels { return Channels{c} }

// Company returns the operations on the company's settings.
func (c *Client) Company() Company { return Company{c} }

// Customers returns the operations on customers.
func (c *Client) Customers() Customers { return Customers{c} }

// Diagnostics returns the operations on the node's health and metrics.
func (c *Client) Diagnostics() Diagnostics { return Diagnostics{c} }

// Documents returns the operations on documents.
func (c *Client) Documents() Documents { return Documents{c} }

// Duplicates returns the operations on duplicates.
func (c *Client) Duplicates() Duplicates { return Duplicates{c} }

// Emails returns the operations on emails.
func (c *Client) Emails() Emails { return Emails{c} }

// Events returns the operations on events.
func (c *Client) Events() Events { return Events{c} }

// Exports returns the operations on exports.
func (c *Client) Exports() Exports { return Exports{c} }

// Favorites returns the operations on favorites.
func (c *Client) Favorites() Bookmarks { return Bookmarks{c, "favorites"} }

// Follows returns the operations on followed records.
func (c *Client) Follows() Bookmarks { return Bookmarks{c, "follows"} }

// Files returns the operations on files.
func (c *Client) Files() Files { return Files{c} }

// Gossip returns the operations on the gossip pool.
func (c *Client) Gossip() Gossip { return Gossip{c} }

// Imports returns the operations on imports.
func (c *Client) Imports() Imports { return Imports{c} }

// Jobs returns the operations on jobs.
func (c *Client) Jobs() Jobs { return Jobs{c} }

// JoinTokens returns the operations on join tokens.
func (c *Client) JoinTokens() JoinTokens { return JoinTokens{c} }

// Keys returns the operations on keys.
func (c *Client) Keys() Keys { return Keys{c} }

// Leads returns the operations on leads.
func (c *Client) Leads() Leads { return Leads{c} }

// Leases returns the operations on leases.
func (c *Client) Leases() Leases { return Leases{c} }

// Mailboxes returns the operations on mailboxes.
func (c *Client) Mailboxes() Mailboxes { return Mailboxes{c} }

// MassUpdates returns the operations on mass updates.
func (c *Client) MassUpdates() MassUpdates { return MassUpdates{c} }

// Mirror returns the operations on the PostgreSQL mirror.
func (c *Client) Mirror() Mirror { return Mirror{c} }

// Subscriptions returns the operations on the caller's notification emails and calendar link.
func (c *Client) Subscriptions() Subscriptions { return Subscriptions{c} }

// Models returns the operations on models.
func (c *Client) Models() Models { return Models{c} }

// Nodes returns the operations on nodes.
func (c *Client) Nodes() Nodes { return Nodes{c} }

// Orgs returns the operations on a host's organizations.
func (c *Client) Orgs() Orgs { return Orgs{c} }

// Phone returns the operations on phone lines and calls.
func (c *Client) Phone() Phone { return Phone{c} }

// Placement returns the operations on placement plans.
func (c *Client) Placement() Placement { return Placement{c} }

// Plugins returns the operations on plug-ins.
func (c *Client) Plugins() Plugins { return Plugins{c} }

// Privacy returns the operations on personal data.
func (c *Client) Privacy() Privacy { return Privacy{c} }

// Raft returns the operations on the Raft configuration.
func (c *Client) Raft() Raft { return Raft{c} }

// Records returns the operations on records.
func (c *Client) Records() Records { return Records{c} }

// Recovery returns the operations on data that a restore lost.
func (c *Client) Recovery() Recovery { return Recovery{c} }

// RecycleBin returns the operations on the recycle bin.
func (c *Client) RecycleBin() RecycleBin { return RecycleBin{c} }

// Reports returns the operations on reports.
func (c *Client) Reports() Reports { return Reports{c} }

// Reviews returns the operations on reviews.
func (c *Client) Reviews() Reviews { return Reviews{c} }

// Rules returns the operations on rules.
func (c *Client) Rules() Rules { return Rules{c} }

// Sales returns the operations on sales documents.
func (c *Client) Sales() Sales { return Sales{c} }

// Schema returns the operations on the schema.
func (c *Client) Schema() Schema { return Schema{c} }

// Sessions returns the operations on sessions.
func (c *Client) Sessions() Sessions { return Sessions{c} }

// SimulatedWAN returns the operations on the simulated WAN.
func (c *Client) SimulatedWAN() SimulatedWAN { return SimulatedWAN{c} }

// Sites returns the operations on sites.
func (c *Client) Sites() Sites { return Sites{c} }

// Territories returns the operations on territories.
func (c *Client) Territories() Territories { return Territories{c} }

// Upgrades returns the operations on upgrades.
func (c *Client) Upgrades() Upgrades { return Upgrades{c} }

// Users returns the operations on users.
func (c *Client) Users() Users { return Users{c} }

// Views returns the operations on views.
func (c *Client) Views() Views { return Views{c} }

// WAN returns the operations on WAN measurements.
func (c *Client) WAN() WAN { return WAN{c} }

// Webhooks returns the operations on webhooks.
func (c *Client) Webhooks() Webhooks { return Webhooks{c} }

// WorkflowRuns returns the operations on workflow runs.
func (c *Client) WorkflowRuns() WorkflowRuns { return WorkflowRuns{c} }

// Workflows returns the operations on workflows.
func (c *Client) Workflows() Workflows { return Workflows{c} }
