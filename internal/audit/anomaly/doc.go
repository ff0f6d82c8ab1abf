// Package anomaly watches what people see at a node. Of the records that somebody was shown it says
// nothing, that others should be told, that he has to prove who he is, or that it was enough:
//
//	w := insider.New(insider.DefaultPolicy())
//	finding := w.See(insider.Look{Actor: "ana@example.com", At: now, Records: ids})
//
// What counts is how many different records an actor sees in an hour of the clock, those that leave
// in exports apart, against a quota, and against what is usual for him. What he has seen in the last
// 28 days can be told again from the witness after a restart, by [Watch.Recall].
//
// It does no I/O, and has no clock or goroutine of its own. A [Watch] is safe for concurrent use. It
// holds at most a few hundred kilobytes for somebody who sees as much as he may, and mostly a few.
//
// [Secrets] finds keys and passwords that somebody has pasted into a text.
package anomaly
