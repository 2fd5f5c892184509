import type { ComponentOrigins } from '../../artifacts/stock.ts';
import type { Theme } from '../../core/terminal/theme.ts';

/** `components: 22 official, 3 built here; see: quorate artifacts list` */
export function originsLine({ official, built, fromBundle, notCached }: ComponentOrigins, { style }: Theme): string {
  const counts = [
    `${official} official`,
    `${built} built here`,
    ...(fromBundle === 0 ? [] : [`${fromBundle} from a bundle`]),
    ...(notCached === 0 ? [] : [`${notCached} not in the cache`]),
  ];
  return `components: ${counts.join(', ')}${built === 0 ? '' : style.dim('; see: quorate artifacts list')}`;
}
