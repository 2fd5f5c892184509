"""moto's server, with two parts of IAM that it lacks and that the deletion of the backup user meets."""
from moto.core.responses import ActionResult
from moto.iam.exceptions import DeleteConflictException
from moto.iam.models import IAMBackend
from moto.iam.responses import IamResponse
from moto.server import main

delete_user = IAMBackend.delete_user

def delete_user_without_keys(self, user_name):
    if self.get_user(user_name).access_keys:
        raise DeleteConflictException("Cannot delete entity, must delete access keys first.")
    delete_user(self, user_name)

def list_service_specific_credentials(self):
    return ActionResult({"ServiceSpecificCredentials": []})

IAMBackend.delete_user = delete_user_without_keys
IamResponse.list_service_specific_credentials = list_service_specific_credentials
main()
