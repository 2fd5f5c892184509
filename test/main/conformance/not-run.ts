// Tests that cannot run with stand-ins for upstream's images: part of the name, and the reason.
const NO_REGISTRY = 'its pull policy is Always, and no registry has the stand-ins';

export const NEED_UPSTREAMS_IMAGES: Readonly<Record<string, string>> = {
  'should allow server and client pods to establish an mTLS connection': NO_REGISTRY,
  'ImageVolume should succeed with pod and pull policy of Always': NO_REGISTRY,
};
