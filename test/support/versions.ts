// Suites share these versions of Kubernetes, because each further one may have to be compiled.
export const VERSION = 'v1.37.3';
export const PREVIOUS_PATCH = 'v1.37.2';
export const PREVIOUS_MINOR = 'v1.36.8';
