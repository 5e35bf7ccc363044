#!/bin/sh
# Starts a store in .grange-run with a key and a bucket that are made once and kept, and tells how to use it.
#
#   tools/run.sh PROGRAM
set -eu
cd "$(dirname "$0")/.."
program=$1
dir=${GRANGE_RUN_DIR:-.grange-run}
unset GRANGE_RUN_DIR # no setting of the server's
s3=${GRANGE_S3_LISTEN:-127.0.0.1:3900}
admin=${GRANGE_ADMIN_LISTEN:-127.0.0.1:3903}
web=${GRANGE_WEB_LISTEN:-127.0.0.1:3902}
k2v=${GRANGE_K2V_LISTEN:-127.0.0.1:3904}
pages=${GRANGE_CONSOLE_LISTEN:-127.0.0.1:3905}
dav=${GRANGE_DAV_LISTEN:-127.0.0.1:3906}
sftp=${GRANGE_SFTP_LISTEN:-127.0.0.1:3922}
smtp=${GRANGE_SMTP_LISTEN:-127.0.0.1:3925}
submission=${GRANGE_SUBMISSION_LISTEN:-127.0.0.1:3987}
imap=${GRANGE_IMAP_LISTEN:-127.0.0.1:3943}

umask 077
mkdir -p "$dir"
random() { od -An -v -N"$1" -tx1 /dev/urandom | tr -d ' \n'; }
if [ ! -f "$dir/key.env" ]; then
	printf 'GRANGE_ACCESS_KEY=GR%s\nGRANGE_SECRET_KEY=%s\nGRANGE_BUCKET=first\n' "$(random 9)" "$(random 20)" >"$dir/key.env.new"
	mv "$dir/key.env.new" "$dir/key.env"
fi
. "$dir/key.env"
export GRANGE_ACCESS_KEY GRANGE_SECRET_KEY GRANGE_BUCKET

if "$program" status --data-dir "$dir/data" >/dev/null 2>&1; then
	echo "make run: the store in $PWD/$dir is running already: use it, or stop it first" >&2
	exit 1
fi
"$program" server --data-dir "$dir/data" --s3-listen "$s3" --admin-listen "$admin" --web-listen "$web" --k2v-listen "$k2v" \
	--console-listen "$pages" --smtp-listen "$smtp" --submission-listen "$submission" --imap-listen "$imap" \
	--dav-listen "$dav" --sftp-listen "$sftp" &
server=$!
trap 'kill -TERM $server 2>/dev/null || true' INT TERM

# Ready when the commands find the node; gone when it could not start.
until "$program" status --data-dir "$dir/data" >/dev/null 2>&1; do
	kill -0 $server 2>/dev/null || {
		wait $server || code=$?
		echo "make run: the store did not start. Where a port is taken, choose others: GRANGE_S3_LISTEN=127.0.0.1:4900 GRANGE_ADMIN_LISTEN=127.0.0.1:4903 GRANGE_WEB_LISTEN=127.0.0.1:4902 GRANGE_K2V_LISTEN=127.0.0.1:4904 GRANGE_CONSOLE_LISTEN=127.0.0.1:4905 GRANGE_DAV_LISTEN=127.0.0.1:4906 GRANGE_SFTP_LISTEN=127.0.0.1:4922 GRANGE_RPC_LISTEN=127.0.0.1:4901 GRANGE_SMTP_LISTEN=127.0.0.1:4925 GRANGE_SUBMISSION_LISTEN=127.0.0.1:4987 GRANGE_IMAP_LISTEN=127.0.0.1:4943 make run" >&2
		exit "${code:-1}"
	}
	sleep 0.1
done

# The key and its bucket are those of the first person, so that a browser and an S3 client see the same files.
grange() { "$program" "$@" --data-dir "$dir/data"; }
grange person show me >/dev/null 2>&1 ||
	grange person create me --administrator --account "$GRANGE_ACCESS_KEY" >/dev/null
welcome="Log in as me. If the password is lost: $program person recover me"
if grange person show me --json | grep -q '"password": *false'; then
	welcome="Choose your password at this link, which opens once:
    $(grange person recover me | grep -o 'http://.*')"
fi

url="http://$s3"
link=$("$program" presign --endpoint "$url" --expires 24h "$GRANGE_BUCKET")
ca=""
if [ -n "${AWS_CA_BUNDLE:-}" ]; then
	ca="
    unset AWS_CA_BUNDLE    # set here, and older rclones refuse to work with it"
fi
cat <<TEXT

Grange serves S3 on $url, with its data in $dir/data. Ctrl-C stops it.

  AWS command line
    export AWS_ENDPOINT_URL=$url AWS_REGION=grange
    export AWS_ACCESS_KEY_ID=$GRANGE_ACCESS_KEY AWS_SECRET_ACCESS_KEY=$GRANGE_SECRET_KEY
    aws s3 cp README.md s3://$GRANGE_BUCKET/
    aws s3 ls s3://$GRANGE_BUCKET

  rclone$ca
    export RCLONE_CONFIG_GRANGE_TYPE=s3 RCLONE_CONFIG_GRANGE_PROVIDER=Other RCLONE_CONFIG_GRANGE_ENDPOINT=$url
    export RCLONE_CONFIG_GRANGE_ACCESS_KEY_ID=$GRANGE_ACCESS_KEY RCLONE_CONFIG_GRANGE_SECRET_ACCESS_KEY=$GRANGE_SECRET_KEY
    rclone copy docs grange:$GRANGE_BUCKET/docs
    rclone ls grange:$GRANGE_BUCKET

  A browser (the link holds for a day; "$program presign" makes links to single objects)
    $link

  The node itself
    export GRANGE_DATA_DIR=$PWD/$dir/data
    $program status

  A site: any folder with an index.html
    $program site create blog --account $GRANGE_ACCESS_KEY
    $program site deploy FOLDER blog

  Mail, once you have a password: in the console, or by IMAP at $imap and SMTP at $submission (docs/members/mail-apps.md)
    $program mail domain add grange.test
    $program mail address add me@grange.test --person me
    printf 'Subject: Hello\r\n\r\nIt works.\r\n' | curl -s smtp://$smtp --mail-rcpt me@grange.test -T -

  Calendars and contacts at http://$dav, and files at http://$dav/files/, as me with your password (docs/members/devices.md)
    curl -u me -T README.md http://$dav/files/$GRANGE_BUCKET/
    sftp sftp://me@$sftp

  Members, votes and books: turn them on in the console, under "Who does what" (docs/officers/README.md)

  K2V, small values for programs: http://$k2v (docs/reference/k2v.md)

  The console, for your files, sites and friends: http://localhost:${pages##*:}
    $welcome

TEXT

# A signal ends the first wait early; the second waits for the node to stop.
wait $server || code=$?
wait $server 2>/dev/null || true
# 143 is how a shell shows the end by SIGTERM, 130 by SIGINT.
case ${code:-0} in
0 | 130 | 143) exit 0 ;;
*) exit "$code" ;;
esac
