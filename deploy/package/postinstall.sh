#!/bin/sh
set -e
if ! getent passwd runnel >/dev/null; then
	useradd --system --user-group --home-dir /var/lib/runnel --no-create-home --shell /usr/sbin/nologin runnel
fi
install -d -o runnel -g runnel -m 0750 /var/lib/runnel
if [ -d /run/systemd/system ]; then
	systemctl daemon-reload
	# An upgrade restarts a running node. A first installation does not start one.
	systemctl try-restart runnel.service
fi
