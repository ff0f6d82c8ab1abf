//go:build !linux

package fscrypt

import "errors"

type (
	directoryKey [64]byte
	identifier   [16]byte
)

func isUnsupported(error) bool { return true }

func addKey(string, *directoryKey) (identifier, error) { return identifier{}, errors.ErrUnsupported }
func setPolicy(string, identifier) error               { return errors.ErrUnsupported }
func isKeyPresent(string, identifier) (bool, error)    { return false, errors.ErrUnsupported }
func removeKey(string, identifier) (bool, error)       { return false, errors.ErrUnsupported }
