"""What all episodes of generated inputs begin with: plain calls that succeed, keys, and places at which events end."""

import abc
import contextlib
import json
import random
import re

import input_languages as languages
from botocore.credentials import Credentials
from harness import A
from measured_node import Failure, root_key

REMOVES = re.compile("Delete|Remove|Detach|Disable|Deactivate|Deauthorize|Cancel|Purge|Schedule|Stop|Leave|Revoke")


def leaves(value, name=""):
    if isinstance(value, dict):
        return [leaf for key, member in value.items() for leaf in leaves(member, key)]
    return [leaf for element in value[:20] for leaf in leaves(element, name)] if isinstance(value, list) else [(name, value)]


def parsed(response):
    """The names and values in a response of up to 200 KB, in JSON or XML."""
    with contextlib.suppress(ValueError, RecursionError):
        return leaves(json.loads(response[:200_000]))
    return re.findall(r"<(\w+)>([^<]+)</", response[:200_000])


class Scene(abc.ABC):
    def __init__(self, seed, operations, attempts, generator):
        """`attempts` has the number of the plain call that succeeds, for each operation. The scenes of a run share it."""
        self.seed, self.chance = seed, random.Random(seed)
        self.operations, self.attempts, self.generator = operations, attempts, generator
        self.keys = {"root": root_key(A)}

    @abc.abstractmethod
    def call(self, operation, fields):
        """Returns whether the call succeeded."""

    def begin(self, step):
        """Each step has random numbers of its own, so that a release which refuses one call still gets the same later ones."""
        self.chance = random.Random(f"{self.seed} {step}")

    def must(self, name, **fields):
        if not self.call(self.operations[name], fields):
            raise Failure(f"a plain call of {name} failed")
        return self.generator.known

    def fields(self, operation, number=0, attempt=None):
        attempt = self.attempts.get(operation.id, 0) if attempt is None else attempt
        return self.generator.plain(random.Random(attempt), operation.shape, operation.id, number, optional=0.3 * (attempt % 3 == 2))

    def search(self, operation):
        """Tries plain calls until one succeeds, and notes which."""
        tried = []
        for attempt in range(12):
            self.generator.chosen.clear()
            if (fields := self.fields(operation, attempt=attempt)) not in tried:
                tried.append(fields)
                if self.call(operation, fields):
                    self.attempts[operation.id] = attempt
                    self.generator.accepted.update(self.generator.chosen)
                    return True
        return False

    def prepare(self, policies):
        """Makes a role for deliveries, the places at which events end, a key with heavy policies and a key without permissions."""
        self.must("iam:CreateRole", RoleName="deliveries", AssumeRolePolicyDocument=languages.policy(self.chance, 0, "AssumeRolePolicy"))
        self.must("iam:PutRolePolicy", RoleName="deliveries", PolicyName="all", PolicyDocument=languages.policy(self.chance, 0, "iam"))
        self.must("events:CreateEventBus", Name="sink")
        for name in ("sink", "r0"):
            self.must("sqs:GetQueueAttributes", QueueUrl=self.must("sqs:CreateQueue", QueueName=name)["queueurl"], AttributeNames=["All"])
        for name in ("heavy", "none"):
            self.must("iam:CreateUser", UserName=name)
            known = self.must("iam:CreateAccessKey", UserName=name)
            self.keys[name] = Credentials(known["accesskeyid"], known["secretaccesskey"])
        # The policies of the episode's resources allow everybody, so only a Deny leaves this key without permissions.
        denial = {"Version": "2012-10-17", "Statement": [{"Effect": "Deny", "Action": "*", "Resource": "*"}]}
        self.must("iam:PutUserPolicy", UserName="none", PolicyName="nothing", PolicyDocument=json.dumps(denial))
        document = languages.policy(self.chance, 6_144, "iam")
        for number in range(policies):
            arn = self.must("iam:CreatePolicy", PolicyName=f"heavy{number}", PolicyDocument=document)["arn"]
            self.must("iam:AttachUserPolicy", UserName="heavy", PolicyArn=arn)
        del self.generator.arns["iam:policy"]
