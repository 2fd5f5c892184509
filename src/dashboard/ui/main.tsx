import { render } from 'preact';
import { App } from './app.tsx';
import './styles/index.css';

const root = document.getElementById('app');
// Remove the placeholder text that is shown until the script runs.
root?.replaceChildren();
if (root) render(<App />, root);
