# What a machine boots with: its user data and its role. User data applies to new machines only.

locals {
  # Where etcd keeps its data, and the service that must not start without it.
  etcd = var.rke2 ? {
    directory = "/var/lib/rancher/rke2/server/db"
    service   = "rke2-server.service"
    } : {
    directory = "/var/lib/etcd"
    service   = "kubelet.service"
  }

  control_plane_user_data = { for name, machine in local.control_planes : name => join("", [
    templatefile(
      "${path.module}/templates/etcd-disk.yaml.tftpl",
      merge(local.etcd, { volume = replace(aws_ebs_volume.etcd[name].id, "-", "") }),
    ),
    lookup(local.rke2_user_data, name, ""),
  ]) }
  worker_user_data = { for name, machine in local.workers : name => (
    local.installs_rke2 ? "#cloud-config\n${local.rke2_user_data[name]}" : null
  ) }

  control_plane_profile = local.installs_rke2 ? aws_iam_instance_profile.rke2["server"].name : one(aws_iam_instance_profile.cloud[*].name)
  worker_profile        = local.installs_rke2 ? aws_iam_instance_profile.rke2["agent"].name : null
}
