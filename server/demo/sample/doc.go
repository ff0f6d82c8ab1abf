// Package sample generates the records of a fictional wholesaler with branch
// offices. There are two data sets:
//
//   - [Company] is what `tradepost dev` loads. It fills every list, dashboard and
//     home page widget of the web app.
//   - [Data] is a large, simple data set for benchmarks.
//
// Both are deterministic: equal arguments give byte-identical requests. All names
// are fictional, and all email and web addresses end in .example.
package sample
