// Package config defines a node's startup configuration: its [Settings], which come from a YAML file,
// environment variables and flags, and its [Env], which provides time, randomness and the network.
package config
