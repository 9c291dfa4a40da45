"""The S3 of other_stores.py with STS and a machine's credentials on the same port. Temporary keys expire."""
import datetime
import re
import time
import urllib.parse

from other_stores import REGION, Handler, OtherStores

ROLE, WEB_TOKEN = "arn:aws:iam::123456789012:role/nightly", "a-web-identity"


class AwsHandler(Handler):
    def key(self):
        given = re.search(r"Credential=(\w+)/", self.headers.get("Authorization", ""))
        return given and given[1]

    def serve(self, path, query, body):
        server = self.server
        if path == "/" and self.command == "POST":
            return self.sts(dict(urllib.parse.parse_qsl(body.decode())), body)
        if path.startswith(("/latest/", "/container")):
            return self.machine(path)
        source, token, expires = server.issued.get(self.key(), (self.key(), None, None))
        server.used.append(source)
        if token != self.headers["x-amz-security-token"] or expires and expires < time.time():
            server.expired += 1
            return 400, "<Error><Code>ExpiredToken</Code></Error>"
        return super().serve(path, query, body)

    def sts(self, form, body):
        self.server.forms.append(form)
        if form["Action"] == "AssumeRole":
            refusal = self.check_signature("/", {}, body, "sts")
        else:
            refusal = None if form["WebIdentityToken"] == self.server.web_token else "InvalidIdentityToken"
        if refusal or not form["RoleArn"].startswith(ROLE):
            return 403, f"<ErrorResponse><Error><Code>{refusal or 'AccessDenied'}</Code></Error></ErrorResponse>"
        keys = self.server.issue(form["RoleArn"], "SessionToken")
        return 200, f"<R><Credentials>{''.join(f'<{k}>{v}</{k}>' for k, v in keys.items())}</Credentials></R>"

    def machine(self, path):
        self.server.asked_machine += 1
        if path == "/container":
            return (200, self.server.issue("container")) if self.headers["Authorization"] == "pod" else (401, "")
        if path == "/latest/api/token":
            return (200, "imds") if self.command == "PUT" else (405, "")
        if self.headers["x-aws-ec2-metadata-token"] != "imds":
            return 401, ""
        return 200, self.server.issue("instance") if path.endswith("/node") else "node"


class Aws(OtherStores):
    def __init__(self):
        super().__init__(AwsHandler)
        self.url, self.page, self.web_token = f"http://127.0.0.1:{self.server_port}", 1000, WEB_TOKEN
        self.issued, self.lifetime = {}, 3600
        self.used, self.forms, self.expired, self.asked_machine = [], [], 0, 0
        self.environment["AWS_REGION"] = REGION

    def issue(self, source, token_name="Token"):
        key, expires = f"ASIA{len(self.issued)}", time.time() + self.lifetime
        self.secrets[key], self.issued[key] = f"temporary/secret{key}", (source, f"token+{key}", expires)
        return {"AccessKeyId": key, "SecretAccessKey": self.secrets[key], token_name: f"token+{key}",
                "Expiration": datetime.datetime.fromtimestamp(expires, datetime.timezone.utc).isoformat()}

    def revoke(self):
        self.issued = {key: (source, token, 1) for key, (source, token, _) in self.issued.items()}

    def identities(self, action):
        """Who has made requests to S3 during it."""
        self.used.clear()
        action()
        return set(self.used)
