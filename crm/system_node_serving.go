package crm

// Fields of a node that control how it serves clients. Package discovery reads and writes them. If all are
// empty, the node serves every role.
const (
	NodeApplication        FieldID = 29 // on (the default), arriving, leaving or off
	NodeApplicationShifted FieldID = 30 // percentage of clients already moved to or from the node
	NodePlatform           FieldID = 31
	NodePlatformShifted    FieldID = 32
	NodeDrain              FieldID = 33 // the node must stop serving clients
	NodeDrainedRev         FieldID = 34 // revision of the NodeDrain request that the node applied; negative: a local admin ended the drain
	NodeRestart            FieldID = 35 // when a restart was requested
	NodeRestartForced      FieldID = 36 // restart even if the masters lose quorum
	NodeRestartedRev       FieldID = 37 // revision of the NodeRestart request that the node responded to
	NodeRestartRefusal     FieldID = 38 // why it refused to restart; empty: it restarted
	NodeBinaryVersion      FieldID = 39 // version of the node's binary when it responded to the restart request
)

func serviceFields() []*Field {
	states := func(f *Field) {
		f.Options = []Option{{Value: "on"}, {Value: "arriving", Label: "Ramping up"}, {Value: "leaving", Label: "Draining"}, {Value: "off"}}
	}
	return []*Field{
		newField(NodeApplication, "application", "Web app serving status", Choice).with(states),
		newField(NodeApplicationShifted, "application_shifted", "Share of web app traffic shifted", Integer),
		newField(NodePlatform, "platform", "API serving status", Choice).with(states),
		newField(NodePlatformShifted, "platform_shifted", "Share of API traffic shifted", Integer),
		newField(NodeDrain, "drain", "Drain", Bool),
		newField(NodeDrainedRev, "drained", "Last applied drain request", Integer),
		newField(NodeRestart, "restart", "Restart requested at", Instant),
		newField(NodeRestartForced, "restart_forced", "Forced restart", Bool),
		newField(NodeRestartedRev, "restarted", "Last acknowledged restart request", Integer),
		newField(NodeRestartRefusal, "restart_refusal", "Restart refusal reason", Text).with(maxBytes(2000)),
		newField(NodeBinaryVersion, "version", "Binary version", Text).with(maxBytes(400)),
	}
}
