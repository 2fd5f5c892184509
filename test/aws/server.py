"""moto's server, with what it lacks for the deletion of the backup user, and for the cloud controller manager."""
from moto.core.responses import ActionResult
from moto.elb.models import ELBBackend
from moto.iam.exceptions import DeleteConflictException
from moto.iam.models import IAMBackend
from moto.iam.responses import IamResponse
from moto.server import main

delete_user = IAMBackend.delete_user
create_load_balancer = ELBBackend.create_load_balancer

def delete_user_without_keys(self, user_name):
    if self.get_user(user_name).access_keys:
        raise DeleteConflictException("Cannot delete entity, must delete access keys first.")
    delete_user(self, user_name)

def list_service_specific_credentials(self):
    return ActionResult({"ServiceSpecificCredentials": []})

def create_with_health_check(self, *args, **kwargs):
    balancer = create_load_balancer(self, *args, **kwargs)
    self.configure_health_check(balancer.name, timeout=5, healthy_threshold=10, unhealthy_threshold=2, interval=30, target="TCP:80")
    return balancer

ELBBackend.create_load_balancer = create_with_health_check
IAMBackend.delete_user = delete_user_without_keys
IamResponse.list_service_specific_credentials = list_service_specific_credentials
main()
