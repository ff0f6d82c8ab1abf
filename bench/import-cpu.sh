#!/bin/bash
# Usage: import-cpu.sh ROWS BINARY...
#
# For each binary, imports ROWS accounts into three masters and two branches that all hold them. Prints the CPU time
# until every node has them, and its ratio to that of the first binary. Then starts a branch again, and times its first
# list by a field without an index. Needs Linux, Python 3 and curl.
#
# PORT is the first of five HTTP ports. If PROFILE is a directory, it gets CPU profiles of the last binary.
set -euo pipefail
rows=${1:?usage: import-cpu.sh ROWS BINARY...}
shift
dir=$(mktemp -d)
export HOME=$dir
unset GOGC
trap 'jobs -p | xargs -r kill; wait; rm -rf "$dir"' EXIT

python3 - "$rows" >"$dir/accounts.csv" <<'END'
import random, sys
r = random.Random(1)
syllables = [c + v for c in "bcdfghklmnprstvz" for v in "aeiou"]
industries = "Trading Foods Logistics Systems Metals Energy Health Media Textiles Motors Marine Labs".split()
print("external_id,name,annual_revenue,number_of_employees,website,industry,territory")
for i in range(int(sys.argv[1])):
    word, industry = "".join(r.choices(syllables, k=4)), r.choice(industries)
    name = f"{word.title()} {industry} {r.choice(['Ltd', 'GmbH', 'Inc', 'SA'])}"
    website = f"https://www.{word}-{industry.lower()}.com"
    print(f"A{i}", name, r.randrange(10**4, 10**9), r.randrange(1, 5000), website, industry, "key-accounts", sep=",")
END

address() { awk -v node="$1" '$1 == node { print $(NF-1) }' "$dir/output"; }
cli() { "$binary" --addr "$(address "$1")" --token-file "$dir/nodes/$1/admin.token" "${@:2}"; }
cpu_ticks() { awk '{ print $14 + $15 }' "/proc/$cluster/stat"; }
profile() {
	until [ -e "$dir/imported" ]; do
		curl -sf -H "Authorization: Bearer $(cat "$dir/nodes/m1/admin.token")" -o "$PROFILE/import.$SECONDS.pprof" \
			"$(address m1)/api/v1/status/profile?kind=cpu&duration=10s"
	done
}

for binary; do
	shift
	"$binary" dev --sites 2 --accounts 0 --http-port "${PORT:-18700}" --dir "$dir/nodes" >"$dir/output" &
	cluster=$!
	until grep -qs Ctrl-C "$dir/output"; do
		kill -0 "$cluster"
		sleep 0.3
	done
	nodes=$(awk '$2 == "master" || $2 == "replica" { print $1 }' "$dir/output")
	if [ -n "${PROFILE:-}" ] && [ $# = 0 ]; then profile; fi &
	profiler=$!

	before=$(cpu_ticks) started=$SECONDS
	cli m1 import account "$dir/accounts.csv" --currency USD --yes >"$dir/log" 2>&1 || { cat "$dir/log" >&2; exit 1; }
	# Each node shows a prefix of the masters' order, so one that has this record has all rows.
	cli m1 record create account name=ZZmarker territory=key-accounts >/dev/null
	for node in $nodes; do
		while found=$(cli "$node" record list account --filter 'name == "ZZmarker"' -o json) || exit; [[ $found != *ZZmarker* ]]; do
			sleep 1
		done
	done
	ticks=$(($(cpu_ticks) - before)) elapsed=$((SECONDS - started))
	memory=$(awk '/VmHWM/ { print int($2 / 1024) }' "/proc/$cluster/status")
	touch "$dir/imported"
	wait "$profiler"

	for node in $nodes; do
		count=$(cli "$node" report account 2>&1 | tr -d ,)
		grep -qx " *$((rows + 1)) *" <<<"$count" || { echo "$node lacks accounts: $count" >&2; exit 1; }
	done
	first=${first:-$ticks}
	ratio=$(awk "BEGIN { printf \"%.2f\", $ticks / $first }")
	echo "$binary: $((ticks / $(getconf CLK_TCK))) s of CPU time, ratio $ratio, $elapsed s elapsed, $memory MiB peak"
	kill "$cluster"
	wait "$cluster" || true

	branch=$(awk '$2 == "replica" { print $1; exit }' "$dir/output")
	url=$(address "$branch")
	"$binary" serve --dir "$dir/nodes/$branch" --http "${url#http://}" --gossip "" >"$dir/log" 2>&1 &
	node=$!
	until curl -sf -o /dev/null "$url/readyz"; do
		kill -0 "$node" || { cat "$dir/log" >&2; exit 1; }
		sleep 0.1
	done
	curl -sSf -o /dev/null -w "$binary: first list in %{time_total} s\n" \
		-H "Authorization: Bearer $(cat "$dir/nodes/$branch/admin.token")" "$url/api/v1/account?sort=-annual_revenue&limit=50"
	kill "$node"
	wait "$node" || true
	rm -r "$dir"/{nodes,output,imported}
done
