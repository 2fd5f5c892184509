import { useEffect, useState } from 'preact/hooks';
import { age } from '../../../core/terminal/format.ts';
import type { LiveState } from '../model/live.ts';
import { useNow } from './hooks.ts';

export function Header({ live }: { readonly live: LiveState }) {
  const status = live.picture?.status;
  return (
    <header class="top">
      <p class="cluster">
        <b dir="auto">{status?.cluster ?? 'quorate'}</b>
        {status !== undefined && <span>Kubernetes {status.kubernetesVersion}</span>}
      </p>
      <Line live={live} />
      <Theme />
    </header>
  );
}

const WORDS = { connecting: 'Connecting', live: 'Live', lost: 'Reconnecting', ended: 'Session ended' } as const;

function Line({ live: { link, heardAtMs } }: { readonly live: LiveState }) {
  const old = useNow() - heardAtMs;
  const isOld = heardAtMs > 0 && link !== 'live';
  return (
    <p class={`line ${link}`}>
      <span role="status">{WORDS[link]}</span>
      {isOld && <span class="old">data {age(old)} old</span>}
    </p>
  );
}

const THEMES = ['auto', 'light', 'dark'] as const;
const KEPT_AS = 'quorate-theme';

function Theme() {
  const [theme, setTheme] = useState(() => THEMES.find((name) => name === localStorage.getItem(KEPT_AS)) ?? 'auto');
  useEffect(() => {
    localStorage.setItem(KEPT_AS, theme);
    document.documentElement.dataset.theme = theme;
    // Curves are drawn on canvases, which ignore style sheets.
    dispatchEvent(new Event('theme'));
  }, [theme]);
  return (
    <label class="theme">
      <span>Theme</span>
      <select value={theme} onChange={({ currentTarget }) => setTheme(currentTarget.value as typeof theme)}>
        <option value="auto">Auto</option>
        <option value="light">Light</option>
        <option value="dark">Dark</option>
      </select>
    </label>
  );
}
