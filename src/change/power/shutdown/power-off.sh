# name: power-off
# Powers off. The output proves that the request arrived, even if the shutdown then ends the connection.
echo "$ASKED"
exec systemctl poweroff
