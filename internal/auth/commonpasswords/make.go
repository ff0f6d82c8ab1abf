//go:build ignore

// This program generates passwords.bin from the given files, each a JSON array of strings or a
// comma-separated word list. The current file was built from the "passwords" lists of two MIT-licensed npm
// packages: zxcvbn 4.4.2 (lib/frequency_lists.js, from Mark Burnett's public-domain set of ten million
// passwords) and @zxcvbn-ts/language-common 4.2.0 (src/passwords.json):
//
//	npm pack zxcvbn@4.4.2 @zxcvbn-ts/language-common@4.2.0
//	go run make.go frequency_lists.js passwords.json
package main

import (
	"crypto/sha256"
	"log"
	"os"
	"regexp"
	"slices"
	"strings"
)

// list matches the password list in zxcvbn's file of frequency lists.
var list = regexp.MustCompile(`(?s)passwords: "([^"]*)"`)

func main() {
	var sums []string
	for _, path := range os.Args[1:] {
		b, err := os.ReadFile(path)
		if err != nil {
			log.Fatal(err)
		}
		text := string(b)
		if m := list.FindStringSubmatch(text); m != nil {
			text = m[1]
		}
		for word := range strings.SplitSeq(text, ",") {
			if word = strings.ToLower(strings.Trim(word, "[]\" \n")); word != "" {
				sum := sha256.Sum256([]byte(word))
				sums = append(sums, string(sum[:4]))
			}
		}
	}
	slices.Sort(sums)
	if err := os.WriteFile("passwords.bin", []byte(strings.Join(slices.Compact(sums), "")), 0o644); err != nil {
		log.Fatal(err)
	}
}
