if [ ! -s web.crt ] || [ ! -s web.key ]; then # check before the single-use join token is consumed
	echo "missing TLS certificate: put web.crt and web.key for the node's web_address in $PWD and run this script again" >&2
	exit 1
fi
