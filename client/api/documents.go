package api

// A ConvertDocumentRequest creates the next sales document, such as an invoice from an order, in full or
// in part.
type ConvertDocumentRequest struct {
	// Quantities by line number or id. A nil value means the line's remaining quantity, and an empty map selects
	// all lines.
	Lines   Fields `json:"lines,omitempty"`
	Shipped bool   `json:"shipped,omitempty"` // for an invoice: include only shipped quantities
	Fields  Fields `json:"fields,omitempty"`  // field values for the new document
}
