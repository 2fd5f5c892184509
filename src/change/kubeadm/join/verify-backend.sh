# name: verify-backend
# Succeeds when the endpoint presents this API server's certificate, which no other server has.
# Arguments: the endpoint, the certificate file, the number of attempts, the seconds for each.
own=$(openssl x509 -noout -fingerprint -in "$2") || exit 1
for _ in $(seq "$3"); do
  seen=$(timeout "$4" openssl s_client -connect "$1" < /dev/null 2> /dev/null | openssl x509 -noout -fingerprint)
  [ "$seen" != "$own" ] || exit 0
  sleep 0.3
done
exit 1
