import { type Duplex, duplexPair } from 'node:stream';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { openPollStream, type PollStream } from '../../../../src/dashboard/monitor/links/link.ts';

const RESPONSE_TIMEOUT_MS = 1_500;
let theirs: Duplex | undefined;
let opened: number;
let answers: (readonly string[])[];
let questions: string;
let canOpen: boolean;
let link: PollStream;
let nowMs: number;

beforeEach(() => {
  [opened, answers, questions, canOpen, nowMs] = [0, [], '', true, 1_000_000];
  link = openPollStream({
    now: () => nowMs,
    responseTimeoutMs: RESPONSE_TIMEOUT_MS,
    onAnswer: (lines) => void answers.push(lines),
    open: async () => {
      opened += 1;
      if (!canOpen) throw new Error('no machine');
      const [ours, other] = duplexPair();
      theirs = other;
      other
        .on('error', () => {})
        .on('data', (chunk: Buffer) => {
          questions += chunk;
        });
      return ours;
    },
  });
});
afterEach(() => link.close());

/** Lets streams do what they have to. */
const settle = () => new Promise((resolve) => setTimeout(resolve, 10));

async function ask(question: string, afterMs = 0): Promise<void> {
  nowMs += afterMs;
  link.ask(question);
  await settle();
}

describe('a link to a machine', () => {
  it('uses one stream, and delivers only complete responses', async () => {
    await ask('look');
    theirs?.write('beat\nvip ');
    await settle();
    expect(answers).toEqual([]);
    theirs?.write('held\nend\n');
    await settle();
    await ask('beat', 1_000);
    expect({ answers, opened, questions }).toEqual({
      answers: [['beat', 'vip held']],
      opened: 1,
      questions: 'look\nbeat\n',
    });
  });

  it('detects a machine that lost power between two requests', async () => {
    await ask('look');
    theirs?.write('beat\nend\n');
    await settle();
    await ask('beat', 1_000);
    expect(link.isUnresponsive()).toBe(false);
    nowMs += RESPONSE_TIMEOUT_MS + 1;
    expect(link.isUnresponsive()).toBe(true);
  });

  it('treats the end of the stream as unreachable, and reconnects with backoff', async () => {
    await ask('look');
    canOpen = false;
    theirs?.end();
    await settle();
    expect(link.isUnresponsive()).toBe(true);
    for (let second = 0; second < 15; second++) await ask('beat', 1_000);
    // After 1, 2, 4 and 8 seconds.
    expect(opened).toBe(5);
    canOpen = true;
    await ask('look', 10_000);
    expect(link.isUnresponsive()).toBe(true);
    theirs?.write('beat\n');
    await settle();
    expect(link.isUnresponsive()).toBe(false);
  });

  it('opens nothing any more once it is closed', async () => {
    link.close();
    await ask('look');
    expect(opened).toBe(0);
  });
});
