// The report's script: a filter, and the time under the pointer. The page also works without it.

/** Serialized and run in the browser, so it must be self-contained. */
function enliven(): void {
  const bar = document.querySelector('search');
  const input = bar?.querySelector('input');
  const output = bar?.querySelector('output');
  if (!bar || !input || !output) return;
  const items = [...document.querySelectorAll<HTMLElement>('[data-outcome]')];
  const rows = items.filter(({ tagName }) => tagName === 'TR');
  const buttons = [...bar.querySelectorAll('button')];
  const filter = (outcome: string) => {
    const words = input.value.trim().toLowerCase();
    for (const item of items) {
      const isMeant = outcome === '' || item.dataset.outcome === outcome;
      item.hidden = !isMeant || !item.dataset.words?.includes(words);
    }
    output.textContent = `${rows.filter((row) => !row.hidden).length} of ${rows.length}`;
    for (const button of buttons) button.setAttribute('aria-pressed', String(button.dataset.filter === outcome));
  };
  const chosen = () => buttons.find((button) => button.ariaPressed === 'true')?.dataset.filter ?? '';
  for (const button of buttons) button.addEventListener('click', () => filter(button.dataset.filter ?? ''));
  input.addEventListener('input', () => filter(chosen()));
  bar.hidden = false;
  filter('');

  const cursor = document.createElement('i');
  cursor.className = 'cursor';
  const time = cursor.appendChild(document.createElement('span'));
  for (const back of document.querySelectorAll<HTMLElement>('.back')) {
    const timeline = back.parentElement;
    const { zero, end } = timeline?.dataset ?? {};
    timeline?.addEventListener('pointermove', ({ clientX }) => {
      const { left, width } = back.getBoundingClientRect();
      const share = (clientX - left) / width;
      if (share < 0 || share > 1) return cursor.remove();
      const seconds = (share * Number(end) - Number(zero)) / 1000;
      time.textContent = `${seconds < 0 ? '−' : '+'}${Math.abs(seconds).toFixed(2)} s`;
      cursor.style.left = `${share * 100}%`;
      back.append(cursor);
    });
    timeline?.addEventListener('pointerleave', () => cursor.remove());
  }
}

export const SCRIPT = `(${enliven})()`;
