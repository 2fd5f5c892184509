// Finds what a script, or a command in TypeScript, asks of coreutils beyond POSIX. It reads text, so it misses options
// that are in variables or follow an operand.

/** The options of POSIX.1-2017. Shells have their own echo, kill, printf, pwd and test. */
const POSIX_OPTIONS: ReadonlyMap<string, string> = new Map(
  `basename cat:u chgrp:hHLPR chmod:R chown:hHLPR cksum comm:123 cp:fHiLPpR csplit:fkns cut:bcdfns date:u dd df:kPt
  dirname du:aHkLsx env:i expand:t expr fold:bsw head:n id:Ggnru join:aeotv12 link ln:fLPs logname
  ls:AaCcdFfgHikLlmnopqRrSstux1 mkdir:mp mkfifo:m mv:fi nice:n nl:bdfhilnpsvw nohup od:AbcdjNostvx paste:ds pathchk:pP
  rm:fiRr rmdir:p sleep sort:bCcdfikmnortu split:abl stty:ag tail:cfn touch:acdmrt tr:Ccds tsort tty uname:amnrsv
  unexpand:at uniq:cdfsu unlink wc:clmw who:abdHlmpqrstTu`
    .split(/\s+/)
    .map((entry) => [entry.replace(/:.*/, ''), entry.split(':')[1] ?? '']),
);
/** Every use of these needs a behaviour. tee is POSIX, but that of uutils 0.8.0 stops at a pause in its input. */
const OTHER_PROGRAMS = `b2sum base32 base64 basenc chroot fmt hostid install md5sum mknod mktemp nproc numfmt printenv
  readlink realpath seq sha1sum sha256sum sha512sum shred shuf stat stdbuf sync tac tee timeout truncate whoami`.split(
  /\s+/,
);

/** Short options that take a value. */
const WITH_VALUE: Readonly<Record<string, string>> = {
  ...{ base64: 'w', cut: 'bcdf', date: 'ds', df: 'Bx', du: 'd', env: 'Cu', head: 'cn', install: 'gmo', mkdir: 'm' },
  ...{ mv: 't', od: 'AjNt', paste: 'd', sort: 'kot', stat: 'c', tail: 'cn', timeout: 'ks', truncate: 's' },
};
/** Arguments beyond POSIX that are not options. */
const OPERANDS: Readonly<Record<string, RegExp>> = {
  date: /%(?![aAbBcCdDehHIjmMnprStTuUVwWxXyYZ%])[-_^#:\d]*\w/g,
  dd: /\b(?:[io]flag|status|conv)=[\w,]+/g,
  head: /(?<=-[cn] ?)-(?=\d)/g,
  sleep: /^infinity|(?<=^\d+)[.smhd]/g,
  stat: /%[.\d]*\w/g,
  sync: /(?<=^(?:-- )?)(?=["$/])/g,
  timeout: /(?<=^(?:-\S+ )*)0(?= )/g,
};

const WORD = String.raw`(?:"[^"\n]*"|'[^'\n]*'|\$\(\([^)]*\)\)|[^\s|;&<>()'"\x60])+`;
const NAMES = [...POSIX_OPTIONS.keys(), ...OTHER_PROGRAMS].join('|');
const COMMAND = new RegExp(
  String.raw`(?<=^|[\s|;&('"\x60]|bin/|Exec\w+=)(?<!(?:apt|apt-get|dnf|go|helm|npm|kubeadm|recover) (?:-\S+ )*)(${NAMES})(?=[\s|;)]|$)(?=((?: +${WORD})*))`,
  'gm',
);

/** Such as `seq`, `install -o` and `date %3N`. */
export function usesBeyondPosix(text: string): readonly string[] {
  const uses = [...asShell(text).matchAll(COMMAND)].flatMap(([, program = '', rest = '']) => {
    const posix = POSIX_OPTIONS.get(program);
    const options = optionsOf(program, rest).filter((option) => option.length > 2 || !posix?.includes(option.slice(1)));
    const operands = OPERANDS[program] ? (rest.trim().match(OPERANDS[program]) ?? []) : [];
    const details = [...options, ...operands].map((detail) => `${program} ${detail || 'FILE'}`);
    return posix === undefined ? [program, ...details] : details;
  });
  return [...new Set(uses)];
}

/** Drops comments, and writes argument lists as command lines. */
function asShell(text: string): string {
  const asLine = (list: string) =>
    (list.match(/'[^'\n]*'|`[^`]*`|(?<=, )\w+/g) ?? [])
      .map((item) => (/^\w/.test(item) ? '$x' : item.slice(1, -1)))
      .join(' ');
  return text
    .replace(/^\s*(#|\/\/|\/?\*[* ]).*$/gm, '')
    .replaceAll('\\\n', ' ')
    .replace(/(?<!apt\()\[\s*'[\w/-]+'(?:'[^'\n]*'|[^\]'])*\]/g, (list) => `\n${asLine(list)}\n`);
}

function optionsOf(program: string, rest: string): readonly string[] {
  const words = [...(rest.match(new RegExp(WORD, 'g')) ?? [])];
  const options: string[] = [];
  for (let word = words.shift(); word !== undefined && /^(--?\w|\$x$)/.test(word); word = words.shift()) {
    if (word.startsWith('--')) options.push(word.replace(/=.*/, ''));
    const letters = [...(/^-(\w+)/.exec(word)?.[1] ?? '')];
    const count = letters.findIndex((letter) => WITH_VALUE[program]?.includes(letter)) + 1;
    options.push(...letters.slice(0, count || undefined).map((letter) => `-${letter}`));
    if (count === word.length - 1) words.shift();
  }
  return options;
}
