package api

import "github.com/tradepost-crm/tradepost/crm"

// The error codes of plug-ins.
const (
	CodePluginRejected   crm.Code = "plugin_rejected" // the plug-in ran and refused the request
	CodePluginFailed     crm.Code = "plugin_failed"   // it crashed, or exceeded a limit or its permissions
	CodePluginTestFailed crm.Code = "plugin_test_failed"
)

// A PluginManifest declares what a plug-in does and which data it may use.
type PluginManifest struct {
	Name        string                      `json:"name"`
	Version     string                      `json:"version"`
	Description string                      `json:"description,omitempty"`
	Permissions map[string]PluginPermission `json:"permissions,omitempty" doc:"By entity; for administrators only"`
	Hooks       []PluginHook                `json:"hooks,omitempty" doc:"For administrators only"`
	Actions     []PluginFeature             `json:"actions"`
	Panels      []PluginFeature             `json:"panels"`
}

// A PluginPermission says what a plug-in may do with the records of one entity.
type PluginPermission struct {
	Read   []string `json:"read,omitempty" doc:"Fields that it may read"`
	Write  []string `json:"write,omitempty" doc:"Fields that it may read and set"`
	Create bool     `json:"create,omitempty" doc:"Whether it may create records"`
}

// A PluginHook says before which edits a plug-in runs.
type PluginHook struct {
	Entity string   `json:"entity"`
	Events []string `json:"events" doc:"Any of create, update, delete and restore"`
	Fields []string `json:"fields,omitempty" doc:"If set, a create or update must write one of these fields"`
}

// A PluginFeature is a record action or a panel.
type PluginFeature struct {
	Name   string `json:"name"`
	Label  string `json:"label"`
	Entity string `json:"entity"`
}

// A Plugin is an installed plug-in.
type Plugin struct {
	PluginManifest
	Enabled   bool   `json:"enabled"`
	SHA256    string `json:"sha256" doc:"Of the package"`
	Engine    string `json:"engine" enum:"compiler,interpreter" doc:"How this node runs it"`
	LastError string `json:"last_error,omitempty" doc:"The latest failure of this version at this node; for administrators only"`
}

// A PluginChange enables or disables a plug-in.
type PluginChange struct {
	Enabled *bool `json:"enabled"`
}

// A PanelRow is one line of a plug-in's panel. Both parts are plain text.
type PanelRow struct {
	Label string `json:"label"`
	Value string `json:"value"`
}
