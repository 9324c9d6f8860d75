# One round: inserts a row on the primary, and reads it from the standby, which may lag a little.
sql() { timeout 5 psql --quiet --no-align --tuples-only --host "$1" --command "$2"; }
sql primary "INSERT INTO rounds VALUES ($1)"
echo "$1 written"
for _ in 1 2 3; do
  [ "$(sql standby "SELECT id FROM rounds WHERE id = $1")" != "$1" ] || exit 0
  sleep 1
done
echo "the standby lacks row $1" >&2
exit 1
