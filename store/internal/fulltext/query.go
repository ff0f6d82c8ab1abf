package fulltext

// A Query is a search text, with its meaning as a phone number at the user's location.
type Query struct {
	Text          string
	Phone         string // the E.164 form of Text, or its beginning; "" if unknown
	PhoneComplete bool   // Phone is a whole number, so no other number matches
}

// A Term is a query word followed by its variants, of which one must match. Each is matched as a prefix.
type Term []string

// Terms returns a term for each word of q. If q is a phone number, it also returns the other sets of terms by which
// a record can match.
func (q Query) Terms() (words []Term, phones [][]Term) {
	phones, exactPhone := phoneAlternatives(q)
	for _, w := range splitWords(q.Text) {
		t := Term{w}
		if !exactPhone && w[0] <= '9' {
			t = append(t, phoneWordMarker+w)
		}
		words = append(words, t)
	}
	return words, phones
}
