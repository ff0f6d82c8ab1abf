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
	Score  int // higher is better; comparable only within one search
}

// The score that one query word adds to a record. Title matches rank above other matches, and within each
// group a whole word ranks above a prefix.
const (
	scoreOther      = 1
	scoreOtherWhole = 2
	scoreTitle      = 4
	scoreTitleWhole = 8
)

const (
	maxSearchWords        = 8     // query words used; the rest are ignored
	maxSearchRows         = 8_000 // index rows read for the query word with the fewest matches; whole-word matches come first
	maxDirectMatchRecords = 200   // with this many candidates or fewer, further words are matched against the records instead of the index
)

// Search returns the best limit records in which every word of text is a prefix of a word in a searchable
// field. If entities is empty, it searches all entities. Ties are ordered by entity and then by ID, newest
// first. Phone numbers match by their last digits, regardless of formatting.
//
// If nothing matches, Search retries allowing one typo per word: a wrong, missing, extra or transposed
// letter. Phone numbers are never matched this way, since a different number belongs to a different
// person. If the rarest word matches more than 8,000 index rows, only the first 8,000 are considered, and
// the user must type more.
func (r *Reader) Search(text string, entities []*crm.Entity, limit int) ([]Hit, error) {
	if limit <= 0 {
		return nil, nil
	}
	wanted := r.entitySet(entities)
	var words []term
	for _, w := range crm.Words(text) {
		words = append(words, term{w})
	}
	words = words[:min(len(words), maxSearchWords)]
	alternatives := [][]term{words}
	suffix := phoneSuffix(text)
	if suffix != "" {
		alternatives = append(alternatives, []term{{suffix}})
	}
	found, err := r.searchAlternatives(alternatives, wanted, limit)
	if len(found) > 0 || suffix != "" || err != nil {
		return found, err
	}
	for i, w := range words {
		words[i] = append(w, r.fuzzyVariants(w[0])...)
	}
	return r.searchAlternatives(alternatives[:1], wanted, limit)
}

// searchAlternatives returns the best records that match all terms of at least one alternative.
func (r *Reader) searchAlternatives(alternatives [][]term, wanted map[crm.EntityID]bool, limit int) ([]Hit, error) {
	scores := map[RecordKey]int{}
	for _, words := range alternatives {
		found, err := r.matchAllTerms(words, wanted)
		if err != nil {
			return nil, err
		}
		for k, n := range found {
			scores[k] = max(scores[k], n)
		}
	}
	if r.scope != nil {
		if err := r.rescoreVisible(scores, alternatives, limit); err != nil {
			return nil, err
		}
	}
	return r.topHits(scores, limit)
}

// rescoreVisible keeps the best records that match on their visible fields and rescores them on those
// fields, because the index also contains words from hidden fields. Rescoring never raises a score, so it
// stops once no remaining record can rank among the best limit records.
func (r *Reader) rescoreVisible(scores map[RecordKey]int, alternatives [][]term, limit int) error {
	keys := bestFirst(scores)
	indexScores := maps.Clone(scores)
	clear(scores)
	for _, k := range keys {
		betterCount := 0
		for other, n := range scores {
			if compareRank(other, n, k, indexScores[k]) < 0 {
				betterCount++
			}
		}
		if betterCount >= limit {
			break
		}
		for _, words := range alternatives {
			rescored := map[RecordKey]int{k: 0}
			for _, w := range words {
				if err := r.searchRecords(w, rescored); err != nil {
					return err
				}
			}
			if n := rescored[k]; n > 0 {
				scores[k] = max(scores[k], n)
			}
		}
	}
	return nil
}

// A term is a query word followed by its fuzzy variants. Each is matched as a prefix.
type term []string

// matchAllTerms returns the records that match every term, with their scores.
func (r *Reader) matchAllTerms(words []term, wanted map[crm.EntityID]bool) (map[RecordKey]int, error) {
	if len(words) == 0 {
		return map[RecordKey]int{}, nil
	}
	words = r.rarestFirst(words)
	scores := r.searchTerm(words[0], wanted, nil)
	for _, w := range words[1:] {
		if len(scores) > maxDirectMatchRecords {
			scores = r.searchTerm(w, wanted, scores)
		} else if err := r.searchRecords(w, scores); err != nil {
			return nil, err
		}
	}
	return scores, nil
}

// rarestFirst sorts terms by the number of word index rows that they match, fewest first.
func (r *Reader) rarestFirst(terms []term) []term {
	if len(terms) == 1 {
		return terms
	}
	rows := map[string]int{} // keyed by the original word
	for _, t := range terms {
		for _, w := range t {
			for m := r.mergeRows(spaceWords, 0, 0, prefixRange([]byte(w))); rows[t[0]] < maxCountedRows && m.next(); {
				rows[t[0]]++
			}
		}
	}
	return slices.SortedStableFunc(slices.Values(terms), func(a, b term) int {
		return cmp.Or(cmp.Compare(rows[a[0]], rows[b[0]]), cmp.Compare(len(b[0]), len(a[0])))
	})
}

func (r *Reader) entitySet(entities []*crm.Entity) map[crm.EntityID]bool {
	if len(entities) == 0 {
		entities = r.Schema().Entities
	}
	out := map[crm.EntityID]bool{}
	for _, e := range entities {
		out[e.ID] = true
	}
	return out
}

// searchTerm returns the records that match the term, with their scores. If prevScores is not nil, it
// returns only records in prevScores and adds their previous scores.
func (r *Reader) searchTerm(t term, wanted map[crm.EntityID]bool, prevScores map[RecordKey]int) map[RecordKey]int {
	best := map[RecordKey]int{}
	n := 0
	for _, word := range t {
		for m := r.mergeRows(spaceWords, 0, 0, prefixRange([]byte(word))); m.next(); {
			if n++; prevScores == nil && n > maxSearchRows {
				break
			}
			if _, ok := prevScores[m.key]; !wanted[m.key.Entity] || prevScores != nil && !ok {
				continue
			}
			best[m.key] = max(best[m.key], rowScore(word, m.sortKey, m.value))
		}
	}
	for k := range best {
		best[k] += prevScores[k]
	}
	return best
}

// searchRecords adds the term's score to each record in scores and removes the records that do not match
// it.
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

// rowScore returns the score of a query word that is a prefix of the row's word.
func rowScore(word string, key, value []byte) int {
	return score(bytes.Equal(value, inTitle), len(key) == len(word)+1+recordKeySize)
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

// bestFirst returns the records sorted by rank, best first.
func bestFirst(scores map[RecordKey]int) []RecordKey {
	return slices.SortedFunc(maps.Keys(scores), func(a, b RecordKey) int { return compareRank(a, scores[a], b, scores[b]) })
}

// compareRank compares two records with their scores. The result is negative if a ranks before b.
func compareRank(a RecordKey, aScore int, b RecordKey, bScore int) int {
	return cmp.Or(cmp.Compare(bScore, aScore), cmp.Compare(a.Entity, b.Entity), bytes.Compare(b.ID[:], a.ID[:]))
}

func (r *Reader) topHits(scores map[RecordKey]int, limit int) ([]Hit, error) {
	compare := func(a, b RecordKey) int { return compareRank(a, scores[a], b, scores[b]) }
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
		if err == nil && liveCount(rec) == 0 {
			err = r.base.f.corruptError(k.String(), errDanglingRow)
		}
		if err != nil {
			return out, err
		}
		e := r.Schema().EntityByID(k.Entity)
		out = append(out, Hit{e, rec, e.TitleOf(rec), scores[k]})
	}
	return out, nil
}
