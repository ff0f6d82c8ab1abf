package api

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// Errors of click to call.
const (
	CodeDoNotCall  crm.Code = "do_not_call"
	CodeCallFailed crm.Code = "call_failed"
)

// PhoneSettings say how a line exchanges requests with its provider.
type PhoneSettings struct {
	Provider   string `json:"provider" enum:"generic,twilio"`
	Number     string `json:"number,omitempty"`      // the caller ID of outbound calls
	PublicURL  string `json:"public_url,omitempty"`  // Twilio: the address that Twilio calls, if not the node's URL
	AccountSID string `json:"account_sid,omitempty"` // Twilio: enables click to call
	DialURL    string `json:"dial_url,omitempty"`    // generic: receives a DialRequest; Twilio: replaces https://api.twilio.com
	Queue      string `json:"queue,omitempty"`       // ID of the queue for the tasks of missed calls
}

// A PhoneLine connects a phone provider to the agents of a site.
type PhoneLine struct {
	Name   string   `json:"name"`
	Site   string   `json:"site,omitempty"` // the branch that may receive its events besides the masters; cannot be changed
	Agents []string `json:"agents"`         // email addresses of users
	PhoneSettings
	// Secret is Twilio's auth token or a Standard Webhooks secret. If it is empty, a line keeps its secret, and a new
	// generic line gets a random one. Only that one is ever returned.
	Secret string `json:"secret,omitempty"`
}

// A CallStatus is the state of a call.
type CallStatus string

// The states of a call.
const (
	CallRinging   CallStatus = "ringing"
	CallAnswered  CallStatus = "answered"
	CallEnded     CallStatus = "ended" // the provider does not say how
	CallFailed    CallStatus = "failed"
	CallBusy      CallStatus = "busy"
	CallNoAnswer  CallStatus = "no_answer"
	CallVoicemail CallStatus = "voicemail"
	CallCompleted CallStatus = "completed" // ended after a conversation
)

// A CallEvent is a provider's report about a call. Events may arrive repeatedly and in any order.
type CallEvent struct {
	CallID    string     `json:"call_id"` // unique within the line; 1 to 200 bytes
	Status    CallStatus `json:"status"`
	Direction string     `json:"direction,omitempty"`        // "in", which is the default, or "out"
	Number    string     `json:"number,omitempty"`           // the customer's; empty if it is withheld
	Agent     string     `json:"agent,omitempty"`            // email address or phone number; empty: all agents of the line
	At        time.Time  `json:"at,omitzero"`                // zero: now
	Seconds   *int64     `json:"duration_seconds,omitempty"` // talk time; nil: from the answer to the end
}

// A Call identifies a call. It is also the data of the "call" event of the change stream.
type Call struct {
	Activity string `json:"activity"` // ID
	Number   string `json:"number"`   // the customer's; empty if it is withheld
	// Caller is the name of the contact, lead or account of an incoming call, if it has one that the agent may read.
	Caller string `json:"caller,omitempty"`
}

// A NewCall asks the provider to connect the caller to a number.
type NewCall struct {
	Number string `json:"number"`
}

// A Dialer says whether the caller can start calls at this node.
type Dialer struct {
	Line string `json:"line"` // empty if they cannot
}

// A DialRequest asks a generic provider to ring the agent and then the customer. Its events must use the same CallID.
type DialRequest struct {
	CallID      string `json:"call_id"`
	Number      string `json:"number"` // E.164
	CallerID    string `json:"caller_id,omitempty"`
	Agent       string `json:"agent"` // email address
	AgentNumber string `json:"agent_number,omitempty"`
}
