"""Prints the IDs of what exists in the emulator's account, by kind. It asks the API, not Terraform's state."""
import json
import boto3

def ids(service, call, query):
    client = boto3.client(service, region_name="eu-central-1")
    return sorted(client.get_paginator(call).paginate().search(query))

def records(zone):
    found = boto3.client("route53").list_resource_record_sets(HostedZoneId=zone)["ResourceRecordSets"]
    return [record["Name"] for record in found if record["Type"] == "A"]

addresses = boto3.client("ec2", region_name="eu-central-1").describe_addresses()["Addresses"]
print(json.dumps({
    "instances": ids("ec2", "describe_instances", "Reservations[].Instances[] | [?State.Name!='terminated'].InstanceId"),
    "volumes": ids("ec2", "describe_volumes", "Volumes[].VolumeId"),
    "attachments": ids("ec2", "describe_volumes", "Volumes[].Attachments[].VolumeId"),
    "vpcs": ids("ec2", "describe_vpcs", "Vpcs[?!IsDefault].VpcId"),
    "gateways": ids("ec2", "describe_nat_gateways", "NatGateways[?State!='deleted'].NatGatewayId"),
    "addresses": sorted(address["AllocationId"] for address in addresses),
    "balancers": ids("elbv2", "describe_load_balancers", "LoadBalancers[].LoadBalancerName"),
    "targetGroups": ids("elbv2", "describe_target_groups", "TargetGroups[].TargetGroupName"),
    "records": [name for zone in ids("route53", "list_hosted_zones", "HostedZones[].Id") for name in records(zone)],
    "buckets": ids("s3", "list_buckets", "Buckets[].Name"),
    "users": ids("iam", "list_users", "Users[].UserName"),
    "roles": ids("iam", "list_roles", "Roles[].RoleName"),
    "tables": ids("dynamodb", "list_tables", "TableNames[]"),
    "secrets": ids("secretsmanager", "list_secrets", "SecretList[?!DeletedDate].Name"),
}))
