//go:build !linux

package fscrypt

import "errors"

type (
	directoryKey [64]byte
	identifier   [16]byte
)

func incapable(error) bool { return true }

func add(string, *directoryKey) (identifier, error) { return identifier{}, errors.ErrUnsupported }
func encrypt(string, identifier) error              { return errors.ErrUnsupported }
func present(string, identifier) (bool, error)      { return false, errors.ErrUnsupported }
func remove(string, identifier) (bool, error)       { return false, errors.ErrUnsupported }
