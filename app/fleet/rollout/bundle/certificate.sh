if [ ! -s web.crt ] || [ ! -s web.key ]; then # before the join string is used up
	echo "put web.crt and web.key for the node's web_address into $PWD, and run this again" >&2
	exit 1
fi
