package fscrypt

import (
	"errors"
	"os"
	"runtime"
	"unsafe"

	"golang.org/x/sys/unix"
)

// A directoryKey is what the kernel encrypts a directory with.
type directoryKey [64]byte

// An identifier is the kernel's name of a key; it follows from the key.
type identifier [unix.FSCRYPT_KEY_IDENTIFIER_SIZE]byte

// ioctl makes a call for the file system of dir.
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

// incapable reports whether an error says that there is no encryption: neither in the kernel nor,
// as it was made, in the file system.
func incapable(err error) bool {
	return errors.Is(err, unix.ENOTTY) || errors.Is(err, unix.EOPNOTSUPP)
}

// add gives the kernel a key for the file system of dir. Another time changes nothing.
func add(dir string, key *directoryKey) (id identifier, err error) {
	var arg struct { // the key follows the argument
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

// encrypt has all that comes into an empty directory encrypted under a key that was added.
func encrypt(dir string, id identifier) error {
	policy := unix.FscryptPolicyV2{Version: unix.FSCRYPT_POLICY_V2, Contents_encryption_mode: unix.FSCRYPT_MODE_AES_256_XTS,
		Filenames_encryption_mode: unix.FSCRYPT_MODE_AES_256_CTS, Flags: unix.FSCRYPT_POLICY_FLAGS_PAD_32, Master_key_identifier: id}
	return ioctl(dir, unix.FS_IOC_SET_ENCRYPTION_POLICY, unsafe.Pointer(&policy))
}

// present reports whether the kernel has the key.
func present(dir string, id identifier) (bool, error) {
	var arg unix.FscryptGetKeyStatusArg
	arg.Key_spec.Type = unix.FSCRYPT_KEY_SPEC_TYPE_IDENTIFIER
	copy(arg.Key_spec.U[:], id[:])
	err := ioctl(dir, unix.FS_IOC_GET_ENCRYPTION_KEY_STATUS, unsafe.Pointer(&arg))
	return arg.Status == unix.FSCRYPT_KEY_STATUS_PRESENT, err
}

// remove takes a key from the kernel, and from its memory what was read with it. busy: files are
// open, and can be read until they are closed.
func remove(dir string, id identifier) (busy bool, err error) {
	var arg unix.FscryptRemoveKeyArg
	arg.Key_spec.Type = unix.FSCRYPT_KEY_SPEC_TYPE_IDENTIFIER
	copy(arg.Key_spec.U[:], id[:])
	request := uintptr(unix.FS_IOC_REMOVE_ENCRYPTION_KEY)
	if os.Geteuid() == 0 {
		request = unix.FS_IOC_REMOVE_ENCRYPTION_KEY_ALL_USERS
	}
	err = ioctl(dir, request, unsafe.Pointer(&arg))
	if errors.Is(err, unix.ENOKEY) {
		err = nil // it is not there
	}
	return arg.Removal_status_flags != 0, err
}
