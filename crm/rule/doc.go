// Package rule compiles business rules and validates edits against them.
//
// A rule is an expression in the Common Expression Language (CEL) over the fields of one entity. Every
// filter of package crm/query is a valid expression with the same meaning: names and literals are the
// same, text comparisons ignore case and accents, and an empty field fails every comparison except !=. An expression can
// also do arithmetic and read the values from before the edit:
//
//	amount * (1 - discount) >= 1000 || stage == was.stage
//
// Numbers are exact decimals. An undefined result, such as a division by zero or a sum of different
// currencies, is null.
//
// Expressions cannot use the clock, randomness, regular expressions or nested loops. Their cost is bounded
// by [MaxLength], [MaxReadBytes] and, in loops, [MaxCost]. Replicas and masters therefore get the same result,
// and no expression can stall a node.
//
// For the same reason, a rule reads only its record and directly linked ones. The rest of the filter language
// needs [CompileExtended].
package rule
