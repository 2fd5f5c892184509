# name: add-hosts-line
# Appends its argument to /etc/hosts, which may lack a final newline.
printf '\n%s\n' "$1" >> /etc/hosts
