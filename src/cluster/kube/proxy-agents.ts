// Loaded on demand. In the bundle, a dynamic import of a CommonJS package itself would have no named exports.
export { HttpProxyAgent, HttpsProxyAgent } from 'hpagent';
export { SocksProxyAgent } from 'socks-proxy-agent';
