#!/bin/sh
# Written by quorate. keepalived asks once a second whether the local NGINX works. Its worker answers on loopback: a
# dead one refuses the connection, one that hangs says nothing.
answer=$(socat -t 0.8 -T 0.8 -u "TCP4:127.0.0.1:$STUB_PORT,connect-timeout=0.8" STDOUT 2>/dev/null)
[ "$answer" = "$STUB_ANSWER" ]
