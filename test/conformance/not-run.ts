// Tests that cannot run with stand-ins for upstream's images: part of the name, and the reason.
export const NEED_UPSTREAMS_IMAGES: Readonly<Record<string, string>> = {};
