// Package mention finds a person's names, email addresses, phone numbers and postal addresses in text.
//
// It matches whole identifiers only, ignoring case and accents. It reads text as a user sees it, so HTML tags, character
// references, percent-encoding and JSON escapes hide nothing. A match is certain, or has a [Doubt].
//
//	m := mention.NewMatcher(mention.OfName("Ann", "", "Lee"))
//	m.AddOthers(mention.OfName("Mary Ann", "", "Lee"))
//	text = mention.Replace(text, m.Find(text), "(erased)")
package mention
