// Members are matched to machines by peer URL, because a member that has never started has no name.
import type { ObservedMember } from './types.ts';

/** `address`: IPv4. */
export function isMemberAt(member: Pick<ObservedMember, 'peerURLs' | 'address'>, address: string): boolean {
  return member.address === address || member.peerURLs.some((url) => url.includes(`//${address}:`));
}

/** Finds a machine's member by address, then by name, because the address may have changed. */
export function memberOf<M extends Pick<ObservedMember, 'name' | 'peerURLs'>>(
  members: readonly M[],
  { name, address }: { readonly name: string; readonly address: string },
): M | undefined {
  return members.find((member) => isMemberAt(member, address)) ?? members.find((member) => member.name === name);
}

export function peerAddress({ peerURLs: [url = ''] }: Pick<ObservedMember, 'peerURLs'>): string {
  return URL.canParse(url) ? new URL(url).hostname : url;
}

/** The member's name. Before its first start: its machine's name, or else its ID. */
export function memberName(
  member: Pick<ObservedMember, 'name' | 'id' | 'peerURLs'>,
  machines: readonly { readonly name: string; readonly address: string }[],
): string {
  return member.name || (machines.find(({ address }) => isMemberAt(member, address))?.name ?? member.id);
}

/** Finds a member by its id, its name, its address, or the name of its machine. */
export function findMember<M extends Pick<ObservedMember, 'name' | 'ownName' | 'id' | 'peerURLs'>>(
  members: readonly M[],
  machines: readonly { readonly name: string; readonly address: string }[],
  word: string,
): M | undefined {
  if (word === '') return undefined;
  const address = machines.find(({ name }) => name === word)?.address;
  return (
    members.find(({ id }) => id === word.toLowerCase().replace(/^0+/, '')) ??
    members.find((member) => address !== undefined && isMemberAt(member, address)) ??
    members.find(({ name, ownName }) => name === word || ownName === word) ??
    members.find((member) => isMemberAt(member, word))
  );
}
