# shellcheck shell=bash disable=SC2154
# Runs a temporary PostgreSQL. Source common.sh first.

# postgres_programs prints the folder of the server's programs, which Debian and Homebrew keep off the PATH.
postgres_programs() {
	local initdb
	for initdb in "$(command -v initdb)" /usr/lib/postgresql/*/bin/initdb {/opt/homebrew,/usr/local}/opt/postgresql*/bin/initdb; do
		[ -x "$initdb" ] && dirname "$(realpath "$initdb")" && return
	done
	die "this example needs PostgreSQL: apt-get install postgresql, or brew install postgresql"
}

# free_port prints a free port below the ephemeral range, so that the kernel cannot give it to another process.
free_port() {
	python3 -c '
import contextlib, random, socket, sys
for port in random.sample(range(12000, 32000), 100):
    with contextlib.suppress(OSError), socket.create_server(("127.0.0.1", port)):
        print(port)
        sys.exit()
sys.exit("found no free port for PostgreSQL")'
}

# start_postgres USER starts the server on a free port, creates an ordinary user, and points psql at both.
start_postgres() {
	local programs data=$work/postgres as=(env)
	programs=$(postgres_programs)
	PATH=$PATH:$programs
	PGPASSWORD=$(python3 -c 'import secrets; print(secrets.token_hex(16))')
	export PGHOST=127.0.0.1 PGPORT PGUSER=$1 PGPASSWORD PGDATABASE=postgres
	mkdir -m 700 "$data"
	echo "$PGPASSWORD" >"$data/password"
	if [ "$(id -u)" = 0 ]; then # PostgreSQL refuses to run as root
		chmod 711 "$work"
		chown -R nobody "$data"
		as=(setpriv --reuid nobody --regid "$(id -g nobody)" --clear-groups env -C /)
	fi
	"${as[@]}" "$programs/initdb" -D "$data/db" -U postgres --pwfile "$data/password" -A scram-sha-256 -E UTF8 --locale C --no-sync >/dev/null
	PGPORT=$(free_port)
	# After TERM, the server would wait for open psql sessions.
	stop_signal=INT background "${as[@]}" LC_ALL=C "$programs/postgres" -D "$data/db" -h "$PGHOST" -k '' \
		-c track_commit_timestamp=on >"$work/postgres.log" 2>&1
	wait_until "PostgreSQL is ready" logged $! "$work/postgres.log" 'ready to accept connections'
	sql -U postgres <<<"CREATE USER $PGUSER PASSWORD '$PGPASSWORD'; GRANT CREATE ON DATABASE $PGDATABASE TO $PGUSER"
}

warehouse() { runnel query --warehouse default "$@"; }

sql() { psql --no-psqlrc --quiet -v ON_ERROR_STOP=1 -P pager=off -P footer=off "$@"; }

replace_servers
