package store

import (
	"bytes"
	"cmp"
	"maps"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Hit is a record that a search found.
type Hit struct {
	Entity *crm.Entity
	Record *crm.Record
	Title  string
	Score  int // the higher the better; comparable within one search only
}

// What one word of the text adds to a record's score. A word of the title
// beats any other, and within each a whole word beats the beginning of one.
const (
	scoreOther      = 1
	scoreOtherWhole = 2
	scoreTitle      = 4
	scoreTitleWhole = 8
)

const (
	maxSearchWords = 8     // words of a text that are searched for
	maxSearchRows  = 8_000 // rows read of the rarest word; whole words come first
	fewHits        = 200   // records whose own words are compared, instead of reading the rows of a further word
)

// Search returns the best limit records of the entities, all entities for none,
// in which every word of the text begins some word of a searchable field. Equal
// scores are ordered by entity and then by id, newest first. A telephone number
// is found by its last digits, however either is written. Where nothing else is found,
// one letter in each word may be wrong, missing, too many, or swapped with the next; but
// another number is somebody else's.
// Of a text whose rarest word begins more than 8,000 words of the index only the
// first are considered: the user has to type on.
func (r *Reader) Search(text string, entities []*crm.Entity, limit int) ([]Hit, error) {
	if limit <= 0 {
		return nil, nil
	}
	wanted := r.wanted(entities)
	var words []term
	for _, w := range crm.Words(text) {
		words = append(words, term{w})
	}
	words = words[:min(len(words), maxSearchWords)]
	ways := [][]term{words}
	end := phoneEnd(text)
	if end != "" {
		ways = append(ways, []term{{end}})
	}
	found, err := r.find(ways, wanted, limit)
	if len(found) > 0 || end != "" || err != nil {
		return found, err
	}
	for i, w := range words {
		words[i] = append(w, r.near(w[0])...)
	}
	return r.find(ways[:1], wanted, limit)
}

// find returns the best records that have all terms of one of the ways.
func (r *Reader) find(ways [][]term, wanted map[crm.EntityID]bool, limit int) ([]Hit, error) {
	scores := map[RecordKey]int{}
	for _, words := range ways {
		found, err := r.match(words, wanted)
		if err != nil {
			return nil, err
		}
		for k, n := range found {
			scores[k] = max(scores[k], n)
		}
	}
	if r.sight != nil {
		if err := r.confirm(scores, ways, limit); err != nil {
			return nil, err
		}
	}
	return r.hits(scores, limit)
}

// confirm leaves the best records that are found by what is shown of them, with the scores
// that they have by that: the words in the index are those of hidden fields too. None is above
// the score that it has by the index, so it ends where the others can be no better.
func (r *Reader) confirm(scores map[RecordKey]int, ways [][]term, limit int) error {
	keys := bestFirst(scores)
	byIndex := maps.Clone(scores)
	clear(scores)
	for _, k := range keys {
		better := 0
		for other, n := range scores {
			if ahead(other, n, k, byIndex[k]) < 0 {
				better++
			}
		}
		if better >= limit {
			break
		}
		for _, words := range ways {
			one := map[RecordKey]int{k: 0}
			for _, w := range words {
				if err := r.searchRecords(w, one); err != nil {
					return err
				}
			}
			if n := one[k]; n > 0 {
				scores[k] = max(scores[k], n)
			}
		}
	}
	return nil
}

// A term is a word of the text, and what else may stand for it: each begins the
// words that it is found by.
type term []string

// match returns the records that have every term, with their scores.
func (r *Reader) match(words []term, wanted map[crm.EntityID]bool) (map[RecordKey]int, error) {
	if len(words) == 0 {
		return map[RecordKey]int{}, nil
	}
	words = r.rarestFirst(words)
	scores := r.searchTerm(words[0], wanted, nil)
	for _, w := range words[1:] {
		if len(scores) > fewHits {
			scores = r.searchTerm(w, wanted, scores)
		} else if err := r.searchRecords(w, scores); err != nil {
			return nil, err
		}
	}
	return scores, nil
}

// rarestFirst orders terms by how many rows begin with them.
func (r *Reader) rarestFirst(terms []term) []term {
	if len(terms) == 1 {
		return terms
	}
	rows := map[string]int{} // by the word itself
	for _, t := range terms {
		for _, w := range t {
			for m := r.rows(spaceWords, 0, 0, prefixRange([]byte(w))); rows[t[0]] < probe && m.next(); {
				rows[t[0]]++
			}
		}
	}
	return slices.SortedStableFunc(slices.Values(terms), func(a, b term) int {
		return cmp.Or(cmp.Compare(rows[a[0]], rows[b[0]]), cmp.Compare(len(b[0]), len(a[0])))
	})
}

func (r *Reader) wanted(entities []*crm.Entity) map[crm.EntityID]bool {
	if len(entities) == 0 {
		entities = r.Schema().Entities
	}
	out := map[crm.EntityID]bool{}
	for _, e := range entities {
		out[e.ID] = true
	}
	return out
}

// searchTerm returns the records that have the term and, unless before is nil,
// are in before, with their scores added up.
func (r *Reader) searchTerm(t term, wanted map[crm.EntityID]bool, before map[RecordKey]int) map[RecordKey]int {
	best := map[RecordKey]int{}
	n := 0
	for _, word := range t {
		for m := r.rows(spaceWords, 0, 0, prefixRange([]byte(word))); m.next(); {
			if n++; before == nil && n > maxSearchRows {
				break
			}
			if _, ok := before[m.key]; !wanted[m.key.Entity] || before != nil && !ok {
				continue
			}
			best[m.key] = max(best[m.key], rowScore(word, m.order, m.value))
		}
	}
	for k := range best {
		best[k] += before[k]
	}
	return best
}

// searchRecords adds to each score what the term is worth in the record, and
// drops the records that do not have it.
func (r *Reader) searchRecords(t term, scores map[RecordKey]int) error {
	for k := range scores {
		rec, err := r.Record(k.Entity, k.ID)
		if err != nil {
			return err
		}
		best := 0
		for _, row := range rowsOf(r.Schema().EntityByID(k.Entity), rec) {
			if row.space != spaceWords {
				continue
			}
			for _, word := range t {
				if bytes.HasPrefix(row.key, []byte(word)) {
					best = max(best, rowScore(word, row.key, row.value))
				}
			}
		}
		if scores[k] += best; best == 0 {
			delete(scores, k)
		}
	}
	return nil
}

// rowScore is what a word of a text is worth that a row's word begins with.
func rowScore(word string, key, value []byte) int {
	return score(bytes.Equal(value, inTitle), len(key) == len(word)+1+keySize)
}

func score(title, whole bool) int {
	switch {
	case title && whole:
		return scoreTitleWhole
	case title:
		return scoreTitle
	case whole:
		return scoreOtherWhole
	}
	return scoreOther
}

// bestFirst orders the records of a search.
func bestFirst(scores map[RecordKey]int) []RecordKey {
	return slices.SortedFunc(maps.Keys(scores), func(a, b RecordKey) int { return ahead(a, scores[a], b, scores[b]) })
}

// ahead compares two records with their scores: below 0 if the first comes first.
func ahead(a RecordKey, n int, b RecordKey, m int) int {
	return cmp.Or(cmp.Compare(m, n), cmp.Compare(a.Entity, b.Entity), bytes.Compare(b.ID[:], a.ID[:]))
}

func (r *Reader) hits(scores map[RecordKey]int, limit int) ([]Hit, error) {
	compare := func(a, b RecordKey) int { return ahead(a, scores[a], b, scores[b]) }
	var best []RecordKey
	for k := range scores {
		if len(best) == limit && compare(k, best[limit-1]) > 0 {
			continue
		}
		at, _ := slices.BinarySearchFunc(best, k, compare)
		best = slices.Insert(best, at, k)
		best = best[:min(len(best), limit)]
	}
	var out []Hit
	for _, k := range best {
		rec, err := r.Record(k.Entity, k.ID)
		if err == nil && present(rec) == 0 {
			err = r.base.f.corrupt(k.String(), errRow)
		}
		if err != nil {
			return out, err
		}
		e := r.Schema().EntityByID(k.Entity)
		out = append(out, Hit{e, rec, e.TitleOf(rec), scores[k]})
	}
	return out, nil
}
