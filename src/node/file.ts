// A file on a machine, and what happens there once it is written.
import type { FileContent } from '../core/files/file.ts';

/** What has to happen when a file changes. Below /etc/systemd/system, `systemctl daemon-reload` comes first. */
export interface FileEffect {
  /** systemd unit that must be restarted. */
  readonly restarts?: string;
  /** systemd unit that takes the change without an interruption: `systemctl reload-or-restart`. */
  readonly reloads?: string;
  /**
   * Command that validates the new file before it replaces the old one; {} stands for its path.
   * Skipped where that program is not installed.
   */
  readonly check?: readonly string[];
}

export interface RenderedFile extends FileContent, FileEffect {}

/** `content` is text, or in the catalogue a function that renders it. */
interface FileOf<Content> extends FileEffect {
  readonly path: string;
  readonly content: Content;
  readonly mode: number;
}

/** A file that everybody may read. */
export function textFile<Content>(path: string, content: Content, effect: FileEffect = {}): FileOf<Content> {
  return { path, content, mode: 0o644, ...effect };
}

/** A file that only root may read, as the CIS benchmark asks for configuration of the control plane. */
export function rootFile<Content>(path: string, content: Content, effect: FileEffect = {}): FileOf<Content> {
  return { path, content, mode: 0o600, ...effect };
}

export function scriptFile<Content>(path: string, content: Content, effect: FileEffect = {}): FileOf<Content> {
  return { path, content, mode: 0o755, ...effect };
}
