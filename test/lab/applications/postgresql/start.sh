# start.sh primary|standby: fills the data directory at the first start, and runs the server.
set -e

create_primary() {
  echo "$PGPASSWORD" >/tmp/password
  initdb --auth-host scram-sha-256 --auth-local trust --pwfile /tmp/password
  echo "listen_addresses = '*'" >>"$PGDATA/postgresql.conf"
  echo 'host all,replication all samenet scram-sha-256' >>"$PGDATA/pg_hba.conf"
  postgres --single postgres <<END
CREATE TABLE rounds (id bigint PRIMARY KEY)
SELECT pg_create_physical_replication_slot('standby')
END
}

create_standby() {
  until pg_basebackup --host primary --slot standby --write-recovery-conf --checkpoint fast --pgdata "$PGDATA"; do sleep 1; done
}

[ -e "$PGDATA/PG_VERSION" ] || "create_$1"
exec postgres
