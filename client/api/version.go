package api

// Version is the version of Tradepost and its SDKs. The Makefile reads it from this file.
const Version = "0.1.0"
