package fscrypt

import (
	"errors"
	"os"
	"runtime"
	"unsafe"

	"golang.org/x/sys/unix"
)

// A directoryKey is the key that the kernel encrypts a directory with.
type directoryKey [64]byte

// An identifier is the kernel's ID for a key, derived from the key.
type identifier [unix.FSCRYPT_KEY_IDENTIFIER_SIZE]byte

// ioctl issues an ioctl on the file system that contains dir.
func ioctl(dir string, request uintptr, arg unsafe.Pointer) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer f.Close()
	if _, _, errno := unix.Syscall(unix.SYS_IOCTL, f.Fd(), request, uintptr(arg)); errno != 0 {
		return errno
	}
	return nil
}

// isUnsupported reports whether err means that the kernel or the file system does not have encryption
// enabled.
func isUnsupported(err error) bool {
	return errors.Is(err, unix.ENOTTY) || errors.Is(err, unix.EOPNOTSUPP)
}

// addKey adds a key to the kernel for the file system that contains dir. It is idempotent.
func addKey(dir string, key *directoryKey) (id identifier, err error) {
	var arg struct { // the raw key directly follows the struct in memory
		unix.FscryptAddKeyArg
		raw directoryKey
	}
	arg.Key_spec.Type = unix.FSCRYPT_KEY_SPEC_TYPE_IDENTIFIER
	arg.Raw_size = uint32(len(key))
	arg.raw = *key
	err = ioctl(dir, unix.FS_IOC_ADD_ENCRYPTION_KEY, unsafe.Pointer(&arg))
	copy(id[:], arg.Key_spec.U[:])
	clear(arg.raw[:])
	runtime.KeepAlive(&arg)
	return id, err
}

// setPolicy sets the encryption policy of an empty directory, using a key from addKey.
func setPolicy(dir string, id identifier) error {
	policy := unix.FscryptPolicyV2{Version: unix.FSCRYPT_POLICY_V2, Contents_encryption_mode: unix.FSCRYPT_MODE_AES_256_XTS,
		Filenames_encryption_mode: unix.FSCRYPT_MODE_AES_256_CTS, Flags: unix.FSCRYPT_POLICY_FLAGS_PAD_32, Master_key_identifier: id}
	return ioctl(dir, unix.FS_IOC_SET_ENCRYPTION_POLICY, unsafe.Pointer(&policy))
}

// isKeyPresent reports whether the kernel has the key.
func isKeyPresent(dir string, id identifier) (bool, error) {
	var arg unix.FscryptGetKeyStatusArg
	arg.Key_spec.Type = unix.FSCRYPT_KEY_SPEC_TYPE_IDENTIFIER
	copy(arg.Key_spec.U[:], id[:])
	err := ioctl(dir, unix.FS_IOC_GET_ENCRYPTION_KEY_STATUS, unsafe.Pointer(&arg))
	return arg.Status == unix.FSCRYPT_KEY_STATUS_PRESENT, err
}

// removeKey removes a key from the kernel and evicts the cached data decrypted with it. busy reports that
// files are still open, and remain readable until closed.
func removeKey(dir string, id identifier) (busy bool, err error) {
	var arg unix.FscryptRemoveKeyArg
	arg.Key_spec.Type = unix.FSCRYPT_KEY_SPEC_TYPE_IDENTIFIER
	copy(arg.Key_spec.U[:], id[:])
	request := uintptr(unix.FS_IOC_REMOVE_ENCRYPTION_KEY)
	if os.Geteuid() == 0 {
		request = unix.FS_IOC_REMOVE_ENCRYPTION_KEY_ALL_USERS
	}
	err = ioctl(dir, request, unsafe.Pointer(&arg))
	if errors.Is(err, unix.ENOKEY) {
		err = nil // already removed
	}
	return arg.Removal_status_flags != 0, err
}
