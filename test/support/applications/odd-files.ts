// What a careless copy of a volume loses. Both are bash scripts for root, in the volume's directory.

export const ODD_FILES: string = String.raw`mkdir -p odd/empty private && chmod 2750 odd && chown 1234:4321 odd
echo secret > private/file && chown -R 999:999 private && chmod 600 private/file && chmod 700 private
echo program > setuid && chown 7:8 setuid && chmod 4711 setuid
echo linked > one && ln one odd/two
ln -s /etc/hostname absolute && ln -s ../../nowhere odd/dangling && chown -h 5:6 absolute
mkfifo fifo
truncate -s 200M sparse && echo end >> sparse
echo odd > $'#new\nline *' && echo odd > $'odd/\xff-[a]' && echo odd > ./--delete
touch -d '2001-02-03 04:05:06.789' one`;

/** The hosts lack setfattr, so this runs outside them. The ACL gives user 1234 read access. */
export const ODD_ATTRIBUTES: string = `python3 -c "
import os
os.setxattr('one', 'user.color', b'red')
os.setxattr('odd', 'trusted.level', b'7')
os.setxattr('setuid', 'security.capability', bytes.fromhex('01000002' + '00040000' + '00' * 12))
os.setxattr('private/file', 'system.posix_acl_access',
  bytes.fromhex('02000000 01000600ffffffff 02000400d2040000 04000000ffffffff 10000400ffffffff 20000000ffffffff'))"`;

/** Prints all that a copy has to keep. */
export const FINGERPRINT: string = String.raw`export LC_ALL=C
find . -printf '%p %y %m %U:%G %n %T@ %l\0' | sort -z | sha256sum
find . -type f -print0 | sort -z | xargs -0r cksum | sha256sum
python3 -c "
import os
for path in sorted(os.path.join(top, name) for top, folders, files in os.walk(b'.') for name in folders + files):
  for key in sorted(os.listxattr(path, follow_symlinks=False)):
    if not key.startswith('trusted.overlay'): print(path, key, os.getxattr(path, key, follow_symlinks=False))"`;
