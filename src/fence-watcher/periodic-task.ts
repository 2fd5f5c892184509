/** Work that repeats beside a loop, and never runs twice at a time. */
export class PeriodicTask {
  #running: Promise<void> | undefined;
  #startedMs = -Infinity;

  get isRunning(): boolean {
    return this.#running !== undefined;
  }

  /** `work` must not throw. */
  startIfDue(intervalMs: number, work: () => Promise<void>): void {
    const nowMs = performance.now();
    if (this.isRunning || nowMs - this.#startedMs < intervalMs) return;
    this.#startedMs = nowMs;
    this.#running = work().finally(() => {
      this.#running = undefined;
    });
  }

  makeDue(): void {
    this.#startedMs = -Infinity;
  }

  async finished(): Promise<void> {
    await this.#running;
  }
}
