#!/bin/bash
# Usage: configs/packaging/try/systemd.sh ROOT PACKAGE
# Boots a copy of ROOT without a network and tests installing, upgrading and removing a deb or rpm under systemd.
# Needs root and systemd-nspawn. Create ROOT with:
#   debootstrap --variant=minbase --include=systemd-sysv,dbus,age,rpm bookworm ROOT
set -Eeuo pipefail

if [ "$1" != --inside ]; then
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
  cp -a "$1" "$work/root"
  cp "$0" "$work/root/try"
  cp "$2" "$work/root/"
  cat >"$work/root/etc/systemd/system/try.service" <<UNIT
[Unit]
Wants=dbus.service
SuccessAction=poweroff
FailureAction=poweroff
[Service]
ExecStart=/try --inside /$(basename "$2")
StandardOutput=file:/try.log
UNIT
  systemd-nspawn -q --boot -D "$work/root" --private-network --register=no --keep-unit --link-journal=no --console=passive systemd.unit=try.service systemd.show_status=no
  cat "$work/root/try.log"
  grep -qx passed "$work/root/try.log"
  exit
fi

trap 'echo "line $LINENO failed"; journalctl -u tradepost -n 30 -o cat' ERR
case $2 in
  *.deb) install=(dpkg -i "$2") remove=(dpkg --purge tradepost) ;;
  *) install=(rpm -U --nodeps --replacepkgs "$2") remove=(rpm -e tradepost) ;;
esac
export TRADEPOST_CONFIG=/etc/tradepost/tradepost.yaml TRADEPOST_DIR=/var/lib/tradepost
tp() { runuser -u tradepost -- tradepost "$@"; }
unit() { systemctl show tradepost --value -p "$1"; }

echo "== the five commands of docs/operations/deployment.md"
"${install[@]}"
install -d -o tradepost /var/backups/tradepost
echo "backup: {target: /var/backups/tradepost}" >>$TRADEPOST_CONFIG
tp node preflight
tp init --site hq | grep -o 'AGE-SECRET-KEY-[0-9A-Z]*' >/recovery.key
mkdir /etc/systemd/system/tradepost.service.d
printf '[Service]\nWatchdogSec=10\nTimeoutAbortSec=1\n' >/etc/systemd/system/tradepost.service.d/watchdog.conf
systemctl enable --now tradepost
unit StatusText
grep -E '^(Seccomp|NoNewPrivs|CapBnd):' "/proc/$(unit MainPID)/status"
systemd-analyze security --threshold=15 tradepost | tail -1

echo "== edits and backups work inside the sandbox"
tp record create account name=Acme
tp backup run
tradepost backup drill --recovery-key /recovery.key
tp backup list | grep 'passed with backup'

echo "== an upgrade keeps the process and configuration; the node restarts itself and still notifies the watchdog"
pid=$(unit MainPID)
"${install[@]}"
grep -q '^backup' $TRADEPOST_CONFIG
tp node restart 1 --force
sleep 15
[ "$(unit MainPID) $(readlink "/proc/$pid/exe")" = "$pid /usr/bin/tradepost" ]

echo "== a hung node is restarted"
kill -STOP "$pid"
for _ in {1..90}; do
  if [ "$(unit NRestarts) $(unit ActiveState)" = "1 active" ]; then break; fi
  sleep 1
done
journalctl -u tradepost -o cat | grep 'Watchdog timeout'
tp record list account --fields name | grep Acme

echo "== removal stops the node and keeps its data"
"${remove[@]}"
[ "$(unit ActiveState)" = inactive ]
[ -s $TRADEPOST_DIR/master.db ]
echo passed
