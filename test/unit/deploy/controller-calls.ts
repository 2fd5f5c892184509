// The calls in pkg/providers of kubernetes/cloud-provider-aws at 63ec440c, without those for routes.
const EC2 = `AuthorizeSecurityGroupIngress CreateSecurityGroup CreateTags DeleteSecurityGroup DeleteTags
  DescribeAvailabilityZones DescribeInstanceTopology DescribeInstances DescribeNetworkInterfaces DescribeRouteTables
  DescribeSecurityGroups DescribeSubnets DescribeVpcs ModifyInstanceAttribute RevokeSecurityGroupIngress`;
const BALANCING = `AddTags ApplySecurityGroupsToLoadBalancer AttachLoadBalancerToSubnets ConfigureHealthCheck
  CreateListener CreateLoadBalancer CreateLoadBalancerListeners CreateLoadBalancerPolicy CreateTargetGroup DeleteListener
  DeleteLoadBalancer DeleteLoadBalancerListeners DeleteTargetGroup DeregisterInstancesFromLoadBalancer DeregisterTargets
  DescribeListeners DescribeLoadBalancerAttributes DescribeLoadBalancerPolicies DescribeLoadBalancers
  DescribeTargetGroupAttributes DescribeTargetGroups DescribeTargetHealth DetachLoadBalancerFromSubnets ModifyListener
  ModifyLoadBalancerAttributes ModifyTargetGroup ModifyTargetGroupAttributes RegisterInstancesWithLoadBalancer
  RegisterTargets SetLoadBalancerPoliciesForBackendServer SetLoadBalancerPoliciesOfListener SetSecurityGroups`;

export const CONTROLLER_CALLS: readonly string[] = [
  ...EC2.split(/\s+/).map((call) => `ec2:${call}`),
  ...BALANCING.split(/\s+/).map((call) => `elasticloadbalancing:${call}`),
];
