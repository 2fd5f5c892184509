/** With this as its only argument, quorate is the process of the probes (cli/probe-main.ts). */
export const PROBES_ARGUMENT = '__probes';
