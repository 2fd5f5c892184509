// What quorate asks of coreutils. test/machines/coreutils.test.ts runs each row with GNU coreutils and with uutils.
// test/unit/repo/coreutils.test.ts refuses options beyond POSIX that no row has.

/** Each script runs as root in a new directory, with a file f, a directory d and a link l to d. */
export const PREPARATION = String.raw`umask 022; printf 'one\ntwo\n' > f; mkdir d; ln -s d l
calls() { names=$1; shift; strace -f -qq -o trace -e signal=none -e "trace=$names" "$@" > /dev/null 2>&1 || :; sed 's/^[0-9]* *//' trace; }
syncs() { calls sync,syncfs,fsync,fdatasync "$@" | sed 's/(.*//'; }
# In a user namespace, the kernel refuses to set the clock.
clock() { calls clock_settime unshare --map-root-user "$@" | sed 's/.*tv_sec=\([0-9]*\), tv_nsec=\([0-9]*\).*/\1 \2/'; }
disk() { mount -t tmpfs -o size=8m,nr_inodes=100 disk "$1"; }
`;

/** A script, and its output with single spaces between words. `$PWD` in the output is written as a dot. */
export const BEHAVIOURS: readonly (readonly [script: string, output: string])[] = [
  [
    'seq 99 | base64 -w 0 | wc -l; base64 -w0 -- f | base64 -d; seq 99 | base64 | base64 -d | tail -n 1',
    '0 one two 99',
  ],
  ['cat f >> g; cat f - < f >> g; wc -l < g; cat /proc/sys/kernel/ostype none f 2> e | cat', '6 Linux one two'],
  [
    'chown 2379:2380 f; chmod 640 f; chown -R --reference=f -- d; chmod --reference=f -- d; stat -c "%a %u %g" d',
    '640 2379 2380',
  ],
  ['ln -s ../f d/f; chown -Rh 2379:2379 l/.; chgrp 2380 d; stat -c %u:%g d d/f f', '2379:2380 2379:2379 0:0'],
  ['chown 7:8 f; mv f l d; cp -a d/. e/; stat -c %u e/f; readlink e/l; cp -r e g; ls g', '7 d f l'],
  ['mv f d; mkdir e; cp --archive --link --no-target-directory d e; cp --reflink=auto d/f g; stat -c %h e/f g', '2 1'],
  ['chmod 444 f; mv f d; chmod 555 d; cp -r --no-preserve=mode d e; stat -c %a e e/f', '755 644'],
  ['cp f d; cp -p --backup=numbered -- f d/; mv --backup=numbered -- f d/f; ls d', 'f f.~1~ f.~2~'],
  [
    'chown 7 f; chmod 600 f; for a in all mode,ownership; do cp -RT --backup=numbered --preserve=$a -- f g; stat -c %u g; done; stat -c %a g*',
    '7 7 600 600',
  ],
  ['cp /proc/sys/kernel/random/boot_id g; wc -c < g', '37'],
  ['date -d @1700000000.001 +%s%N; date -d @5 +%s.%N', '1700000000001000000 5.000000000'],
  [
    'export TZ=JST-9; date -d "Jan  5 01:02:03 2036 GMT" +%s; date -u -d "2036-01-05 01:02:03 UTC" +%s',
    '2083107723 2083107723',
  ],
  ['clock date -s @1700000000.250; clock date -u -s "2036-01-05 01:02:03"', '1700000000 250000000 2083107723 0'],
  [
    'for s in 86400 -86400; do set -- $(clock date -s "$s seconds"); echo $((($1 - $(date +%s)) / 80000)); done',
    '1 -1',
  ],
  [
    '{ echo; sleep 0.2; head -c 3000000 /dev/zero; } | { dd bs=1M count=2 iflag=fullblock status=none of=g; wc -c; }; wc -c < g',
    '902849 2097152',
  ],
  [
    'exec 3>>f; syncs dd if=/dev/zero of=/proc/self/fd/3 bs=2300 count=1 oflag=append conv=notrunc,fdatasync; wc -c < f',
    'fdatasync 2308',
  ],
  ['LC_ALL=C dd if=/dev/zero of=g bs=2300 count=1 2>&1 | grep -c "^2300 bytes.* copied, [0-9.e-]* s"', '1'],
  ['printf TWO | dd of=f bs=65536 seek=4 oflag=seek_bytes conv=notrunc status=none; cat f', 'one TWO'],
  ['printf ONE | dd of=f bs=3 count=1 conv=notrunc 2> e; cat f', 'ONE two'],
  ['disk d; df -k --output=file,size,avail,itotal,iavail,target "$PWD/l/" | tail -n 1', './l/ 8192 8192 100 99 ./d'],
  ['disk d; df -k --output=file "$PWD/none" d d 2> e || cat e', 'File d d df: ./none: No such file or directory'],
  ['mkdir "a b"; disk "a b"; df --output=avail,target -B 1048576 "a b" | tail -n 1', '8 ./a b'],
  ['disk d; mount -t tmpfs -o size=4m top d; df -Pk d | tail -n 1', 'top 4096 0 4096 0% ./d'],
  ['disk d; df -hPTl -x nfs | grep "$PWD"', 'disk tmpfs 8.0M 0 8.0M 0% ./d'],
  ['disk d; head -c 2097152 /dev/zero > d/g; du -sm d; du -xhd2 d; du -x --inodes --max-depth=3 d', '2 d 2.0M d 2 d'],
  ['env -i -C d A="b c" B=1 /usr/bin/env -u B /bin/sh -c \'echo "$A$B$HOME"; pwd\'', 'b c ./d'],
  ['head -c 2 f; { printf a; sleep 0.2; echo bc; } | head -c 2; head -c 0 f', 'onab'],
  [
    'install -d -m 0700 a/b l; install -m 0400 f g; install -m 755 -- f g; stat -c %a a a/b d g; readlink l',
    '755 700 700 755 d',
  ],
  ['ln -sfn -- f l; readlink -- l; ln -sfn none l; ln -sfn f l; readlink -f -- l; ls d', 'f ./f'],
  ['ln -sT --backup=numbered -- f l; chown -h 7:8 l; readlink l l.~1~; stat -c %u l f', 'f d 7 0'],
  ['stat -L -c %d f l /proc | sort -u | wc -l', '2'],
  [
    String.raw`export LC_ALL=C; printf 'c\0a\nb\0\377\0' > g; sort -z -T d -o g g; printf 'c\0' > h; comm -z -13 h g | tr '\0\377' ' x'; comm -z -12 - g < h | tr '\0' ' '`,
    'a b x c',
  ],
  ['mknod n c 1 3; stat -c %t:%T n', '1:3'],
  [
    'stat -c %a "$(mktemp "$PWD/.a.XXXXXX")" "$(mktemp -d d/a-XXXXXX)" "$(TMPDIR=d mktemp)"; ls -A | grep -c "^.a"',
    '600 700 600 1',
  ],
  [
    'ln -sfn none l; mv -fT -- f l; mv -t d l; mkdir e; mv -T d e; cat e/l; mkdir d; mv -T d e 2> g || ls e',
    'one two l',
  ],
  ['paste -sd "\\t" f | cut -f 2; paste -sd , - < f', 'two one,two'],
  ['realpath -- l; realpath -m -- l/a/b; realpath -ms -- l//a/../b', './d ./d/a/b ./l/b'],
  // uutils accepts this option and ignores it. lib/delete.sh checks for mounts itself.
  ['cp f d; mkdir e; ln -s ../d e; rm -rf --one-file-system -- e l none; ls . d', '.: d f d: f'],
  ['sha256sum -- f > s; sha256sum --quiet -c s; cut -c 1-8,65- s; sha256sum < f | cut -c 65-', 'c3f9c8c2 f -'],
  ['seq 0; seq 9 | shuf -n 2 | wc -l; shuf -n 5 f | sort', '2 one two'],
  [
    'printf "%s\\n" 6.10.0-1 6.9.0-12 6.9.0-2 | sort -V; printf "%s\\n" 1G 2.0M 3K | sort -h',
    '6.9.0-2 6.9.0-12 6.10.0-1 3K 2.0M 1G',
  ],
  [
    'printf "%s\\n" /ab /a/b /B /a-b | sort -u; printf "%s\\n" 10.1.11 10.11.1 | LANG=en_US.UTF-8 LC_ALL=C sort -u | wc -l',
    '/B /a-b /a/b /ab 2',
  ],
  ['touch -d 2036-01-05T01:02:03.9Z d; stat -L -c %Y l; stat -c %s -- f', '2083107723 8'],
  [
    'a=$(stat --printf "%n %i %z;" f); sleep 0.1; chmod 600 f; [ "$a" = "$(stat --printf "%n %i %z;" f)" ] || echo new',
    'new',
  ],
  ['syncs sync -d -- f d; syncs sync -f d; syncs sync --file-system d', 'fdatasync fdatasync syncfs syncfs'],
  ['cat f | tac; tail -n +2 f; tail -c 20000 f | tail -c 3', 'two one two wo'],
  [
    'tail -n 1 -F f > g 2> e & until [ -s g ]; do sleep 0.1; done; mv f h; until grep -m 1 new g; do echo new >> f; sleep 0.1; done; kill $!',
    'new',
  ],
  [
    'timeout 0.1 sleep infinity || echo $?; timeout 600 sh -c "exit 3" || echo $?; timeout 600 echo -v -- -k',
    '124 3 -v -- -k',
  ],
  ['{ timeout -s KILL 0.1 sleep infinity || timeout --kill-after=5 0.1 sleep infinity; } 2> e || echo $?', '124'],
  ['printf "a\\0b-c:\\n" | tr "\\0\\n" "\\n " | tr -d ":-"; echo a-b | tr - _', 'a bc a_b'],
  ['[ "$(stat -c %W d)" -le "$(date +%s)" ] && echo seconds', 'seconds'],
  ['truncate -s 3M g; stat -c "%s %b" g', '3145728 0'],
];
