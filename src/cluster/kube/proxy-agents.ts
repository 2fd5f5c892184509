// Loaded on demand. In the bundle, a dynamic import of hpagent itself, which is CommonJS, would have no named exports.
export { HttpProxyAgent, HttpsProxyAgent } from 'hpagent';
export { SocksProxyAgent } from 'socks-proxy-agent';
