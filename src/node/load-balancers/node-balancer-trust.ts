// Lets the node-local load balancer verify API servers under an intermediate cluster CA.
import type { Component } from '../component.ts';
import { textFile } from '../file.ts';
import { NODE_TRUST_ANCHORS_PATH, trustAnchorsOn } from './haproxy.ts';
import { NODE_BALANCER_UNIT, nodeBalancer } from './node-balancer.ts';

export const nodeBalancerTrust: Component = {
  id: 'node-balancer-trust',
  part: nodeBalancer.part,
  what: "node-local load balancer's CA file",
  about: 'Only under an intermediate cluster CA: marks it as trusted for the checks of the node-local load balancer.',
  runsOn: nodeBalancer.runsOn,
  files: [textFile(NODE_TRUST_ANCHORS_PATH, ({ facts }) => trustAnchorsOn(facts), { reloads: NODE_BALANCER_UNIT })],
  change: 'in place',
};
