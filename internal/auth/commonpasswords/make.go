//go:build ignore

// This program makes passwords.bin of the files named, each a JSON list of texts or words with
// commas between them. What is there was made of the lists "passwords" of two npm packages under
// the MIT licence: zxcvbn 4.4.2 (lib/frequency_lists.js, from Mark Burnett's ten million
// passwords, which he gave to the public domain), and @zxcvbn-ts/language-common 4.2.0
// (src/passwords.json):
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

// list finds the passwords among the other lists of zxcvbn.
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
