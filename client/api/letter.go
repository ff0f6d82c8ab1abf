package api

// MaxLetters is the largest number of records in one mail merge.
const MaxLetters = 500

// MergeText is a text with merge fields: either a saved template, or a subject and a body.
type MergeText struct {
	Template string `json:"template,omitempty" doc:"Name of a template"`
	Subject  string `json:"subject,omitempty" doc:"Instead of a template"`
	HTML     string `json:"html,omitempty" doc:"Instead of a template; up to 128 KiB"`
	Language string `json:"language,omitempty" doc:"The template's translation (default: the recipient's language), or the language of html (default: yours)"`
}

// MergePreviewRequest asks for a text with the values of one record.
type MergePreviewRequest struct {
	Entity string `json:"entity"`
	Record string `json:"record"`
	MergeText
}

// MergePreview is a text with its merge fields filled in.
type MergePreview struct {
	Subject string   `json:"subject"`
	HTML    string   `json:"html" doc:"Safe to display"`
	Missing []string `json:"missing,omitempty" doc:"Merge fields that have neither a value nor a fallback"`
}

// MailMergeRequest asks for one letter per record. Anything but a single ID in records needs the export permission.
type MailMergeRequest struct {
	Entity  string   `json:"entity"`
	Records []string `json:"records,omitzero" doc:"Up to 500 IDs. Without them, view and filter select the records; if both are empty, all."`
	View    string   `json:"view,omitempty" doc:"Name or ID of a saved view"`
	Filter  string   `json:"filter,omitempty"`
	Sort    string   `json:"sort,omitempty"`
	MergeText
	Window string `json:"window,omitempty" enum:"left,right" doc:"Side of the envelope's window. Default: the usual one in the letterhead's country."`
}

// MailMerge is the result of a mail merge. Each selected record is in either Letters or Skipped.
type MailMerge struct {
	Letters []Letter        `json:"letters"`
	Skipped []SkippedLetter `json:"skipped"`
	PDF     []byte          `json:"pdf,omitempty" doc:"All letters in one file; absent if there are none"`
}

// Letter is one letter of a mail merge.
type Letter struct {
	Record   string   `json:"record"`
	Title    string   `json:"title" doc:"Title of the record"`
	Address  []string `json:"address" doc:"Lines in the envelope's window"`
	Pages    int      `json:"pages"`
	Missing  []string `json:"missing,omitempty" doc:"Merge fields that were left empty"`
	Activity string   `json:"activity,omitempty" doc:"ID of the activity that has the letter's PDF; absent in a preview"`
}

// SkippedLetter is a record that gets no letter.
type SkippedLetter struct {
	Record  string `json:"record"`
	Title   string `json:"title,omitempty"`
	Reason  string `json:"reason" enum:"not_found,not_exportable,no_address,unprintable"`
	Message string `json:"message"`
}

// FaxRequest asks for a fax about a record. Without a text, it sends the PDF of a sales document.
type FaxRequest struct {
	Entity string `json:"entity"`
	Record string `json:"record"`
	Number string `json:"number,omitempty" doc:"Default: the fax number of the recipient, or else of their account"`
	MergeText
}

// Fax is a queued fax, or its preview.
type Fax struct {
	Activity string   `json:"activity,omitempty" doc:"ID of the activity, whose delivery field shows the progress; absent in a preview"`
	Number   string   `json:"number" doc:"Empty in a preview if the recipient has none"`
	Pages    int      `json:"pages"`
	Missing  []string `json:"missing,omitempty" doc:"Merge fields that were left empty"`
	PDF      []byte   `json:"pdf,omitempty" doc:"Only in a preview"`
}

// A DocumentWarning names a part that an invoice or a credit note lacks. It does not prevent issuing.
type DocumentWarning struct {
	Code    string `json:"code" doc:"Such as seller_address or due_date"`
	Message string `json:"message"`
	Entity  string `json:"entity,omitempty" doc:"With record and field, the value concerned"`
	Record  string `json:"record,omitempty"`
	Field   string `json:"field,omitempty"`
}
