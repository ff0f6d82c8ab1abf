package cli

// KeysLostFlag is the flag that confirms the permanent loss of field encryption keys.
const KeysLostFlag = "keys-lost"

// RecoveryKeyAdvice accompanies a new cluster recovery key.
const RecoveryKeyAdvice = "You need this key to restore a backup, and it is not shown again. " +
	"Keep it away from the server, such as in a password manager or a safe."
