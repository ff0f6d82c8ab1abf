package crm

// Fields of a node that say what it does for clients; package discovery reads and writes them.
// All empty means that it serves every role.
const (
	NodeURL                FieldID = 28 // where clients are sent; unlike NodeHTTP, only an admin sets it
	NodeApplication        FieldID = 29 // on, which empty means too, arriving, leaving or off
	NodeApplicationShifted FieldID = 30 // percent of the clients that have arrived or left
	NodePlatform           FieldID = 31
	NodePlatformShifted    FieldID = 32
	NodeDrain              FieldID = 33 // it is to serve no clients
	NodeDrained            FieldID = 34 // Rev of the NodeDrain that it has carried out; negative: that its own admin has ended
	NodeRestart            FieldID = 35 // when it was told to restart
	NodeRestartForced      FieldID = 36 // even if the masters lose their quorum meanwhile
	NodeRestarted          FieldID = 37 // Rev of the NodeRestart that it has answered
	NodeRestartRefusal     FieldID = 38 // why it has not restarted; empty: it has
	NodeProgram            FieldID = 39 // version of its program at that answer
)

func serviceFields() []*Field {
	states := func(f *Field) {
		f.Options = []Option{{Value: "on"}, {Value: "arriving"}, {Value: "leaving"}, {Value: "off"}}
	}
	return []*Field{
		field(NodeURL, "url", "Address for clients", Text).with(longest(300)),
		field(NodeApplication, "application", "Application role", Choice).with(states),
		field(NodeApplicationShifted, "application_shifted", "Application clients shifted", Integer),
		field(NodePlatform, "platform", "Platform role", Choice).with(states),
		field(NodePlatformShifted, "platform_shifted", "Platform clients shifted", Integer),
		field(NodeDrain, "drain", "Drain", Bool),
		field(NodeDrained, "drained", "Drain carried out", Integer),
		field(NodeRestart, "restart", "Restart asked at", Instant),
		field(NodeRestartForced, "restart_forced", "Restart forced", Bool),
		field(NodeRestarted, "restarted", "Restart answered", Integer),
		field(NodeRestartRefusal, "restart_refusal", "Restart refused because", Text).with(longest(2000)),
		field(NodeProgram, "program", "Program", Text).with(longest(400)),
	}
}
