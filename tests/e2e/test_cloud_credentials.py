"""Credentials of AWS and a session's own S3. Every service, the machine's too, is a mock on 127.0.0.1."""
import json
import os
import pathlib
import pwd
import time

from aws_mock import ROLE, WEB_TOKEN, Aws
from far import ok, refused
from harness import temporary
from other_stores import KEY, REGION, SECRET, STAY_HERE
from spark_session import PORT, connect, enter_client_python, error_of, main

CLUSTER = None
OWN, TEAM = Aws(), Aws()  # the cluster's, and that of a session
TEAM_SECRET = "the-team-s-very-secret-key"
TEAM.secrets = {"TEAM": TEAM_SECRET}
S3A = "spark.hadoop.fs.s3a."
AT_TEAM = {S3A + "endpoint": TEAM.url, S3A + "endpoint.region": REGION}
AS_TEAM = {**AT_TEAM, S3A + "access.key": "TEAM", S3A + "secret.key": TEAM_SECRET}
PROVIDER = S3A + "aws.credentials.provider"
AS_ROLE = {**AS_TEAM, PROVIDER: "org.apache.hadoop.fs.s3a.auth.AssumedRoleCredentialProvider",
           S3A + "assumed.role.arn": ROLE, S3A + "assumed.role.sts.endpoint": TEAM.url,
           S3A + "assumed.role.sts.endpoint.region": REGION}
FILE = "s3a://bucket/who.csv"
OWN.objects["who.csv"], TEAM.objects["who.csv"] = b"cluster\n", b"team\n"


def who(spark):
    return spark.read.csv(FILE).first()[0]


def connect_as(token, **settings):
    from pyspark.sql import SparkSession
    return SparkSession.builder.remote(
        f"sc://localhost:{os.environ[PORT]}/;authorization=Bearer%20{token}").config(map=settings).create()


def test_a_session_has_its_own_store():
    team, plain = connect(**AT_TEAM), connect()
    team.conf.set("fs.s3a.access.key", "TEAM")
    team.sql(f"SET {S3A}secret.key={TEAM_SECRET}").collect()
    assert [who(team), who(plain), who(team)] == ["team", "cluster", "team"]
    for spark, count in ((team, 5), (plain, 7)):
        spark.range(count).write.format("delta").save("s3a://bucket/delta")
    OWN.used.clear()
    team.range(4).write.parquet("s3a://bucket/plain")
    team.sql("CREATE TABLE events USING delta LOCATION 's3a://bucket/delta'")
    team.sql("DELETE FROM events WHERE id = 0")
    stream = team.readStream.schema("id LONG").parquet("s3a://bucket/plain").writeStream.trigger(availableNow=True)
    stream.format("delta").start("s3a://bucket/delta", checkpointLocation="s3a://bucket/state").awaitTermination()
    assert team.table("events").count() == 8 and "state/commits/0" in TEAM.objects
    assert not OWN.used and plain.read.format("delta").load("s3a://bucket/delta").count() == 7
    shown = team.sql("SET").collect(), team.table("events")._explain_string(True), CLUSTER.rest("GET", "/v1/jobs")
    assert TEAM_SECRET not in str(shown)
    for file in pathlib.Path(CLUSTER.directory).rglob("*"):
        assert not file.is_file() or TEAM_SECRET.encode() not in file.read_bytes(), file


def test_buckets_providers_and_headers():
    own_bucket = {name.replace("s3a.", "s3a.bucket.bucket."): value for name, value in AS_TEAM.items()}
    assert who(connect(**own_bucket, **{S3A + "access.key": "WRONG", S3A + "secret.key": "wrong"})) == "team"
    other_bucket = {name.replace("s3a.", "s3a.bucket.other."): value for name, value in AS_TEAM.items()}
    assert who(connect(**other_bucket)) == "cluster"
    spark = connect(**AS_TEAM, **{PROVIDER: "a.TemporaryAWSCredentialsProvider, a.SimpleAWSCredentialsProvider"})
    assert who(spark) == "team"
    for provider, said in (("a.TemporaryAWSCredentialsProvider", "no provider"), ("com.example.Vault", "Vault"),
                           ("a.AnonymousAWSCredentialsProvider", "not public"),
                           ("a.IAMInstanceCredentialsProvider", "EIDER_MACHINE_ROLE_USERS")):
        spark.conf.set(PROVIDER, provider)
        assert said in error_of(lambda: who(spark)), provider
    assert OWN.asked_machine == 0
    seen = set()
    TEAM.before = lambda h: h.command == "PUT" and seen.add(
        (h.headers["x-amz-server-side-encryption-aws-kms-key-id"], h.headers["x-amz-acl"]))
    connect(**AS_TEAM, **{S3A + "server-side-encryption-algorithm": "SSE-KMS", S3A + "encryption.key": "k",
                          S3A + "acl.default": "BucketOwnerFullControl"}).range(1).write.json("s3a://bucket/kms")
    TEAM.before = lambda _: None
    assert seen == {("k", "bucket-owner-full-control")}, seen


def test_a_role_is_kept_and_renewed():
    TEAM.forms.clear()
    spark = connect(**AS_ROLE, **{S3A + "assumed.role.session.duration": "1h"})
    assert TEAM.identities(lambda: [who(spark) for _ in range(3)]) == {ROLE}
    assert len(TEAM.forms) <= 2 and TEAM.forms[0]["DurationSeconds"] == "3600"  # the gateway and the worker
    TEAM.lifetime = 4
    TEAM.before = lambda h: h.command == "PUT" and not TEAM.expired and TEAM.revoke()
    spark.range(3).write.format("delta").save("s3a://bucket/renewed")  # they are revoked in its middle
    assert TEAM.expired > 0
    issued, TEAM.lifetime = len(TEAM.issued), 3600
    time.sleep(2)
    TEAM.expired, TEAM.before = 0, lambda _: None
    assert who(spark) == "team" and len(TEAM.issued) > issued and TEAM.expired == 0
    spark.conf.set(S3A + "assumed.role.arn", "arn:aws:iam::123456789012:role/other")
    TEAM.used.clear()
    assert "AccessDenied" in error_of(lambda: who(spark)) and not TEAM.used


def test_other_users_get_only_what_is_theirs():
    with open(os.path.join(CLUSTER.directory, "accounts"), "a", encoding="utf-8") as f:
        f.write(f"* {pwd.getpwuid(os.getuid()).pw_name}\n")  # so that they get the cluster's endpoint
    ada, bob = CLUSTER.person("ada")[1], CLUSTER.person("bob")[1]
    machine = {PROVIDER: "com.amazonaws.auth.ContainerCredentialsProvider"}
    assert "role is off for bob" in error_of(lambda: who(connect_as(bob, **machine))) and OWN.asked_machine == 0
    assert OWN.identities(lambda: who(connect_as(ada, **machine))) == {"container"}
    TEAM.used.clear()
    assert "not sent to an endpoint" in error_of(lambda: who(connect_as(ada, **AT_TEAM)))
    assert "no provider" in error_of(lambda: who(connect_as(ada, **AT_TEAM, **machine)))
    assert set(TEAM.used) == {None}
    spark = connect_as(bob, **AS_TEAM)
    assert who(spark) == "team"
    ok(CLUSTER, "auth", "hosts", "127.0.0.2")
    assert "eider auth hosts" in error_of(lambda: who(spark))


def test_sources_of_an_account():
    home = pathlib.Path(temporary())
    (home / "token").write_text(WEB_TOKEN + "\n")
    (home / "keys").write_text(json.dumps({"Version": 1, **OWN.issue("process", "SessionToken")}))
    (home / "config").write_text(
        f"[profile keys]\naws_access_key_id = {KEY}\naws_secret_access_key = {SECRET}\n"
        f"[profile process]\ncredential_process = cat {home}/keys\n"
        f"[profile role]\nrole_arn = {ROLE}\nsource_profile = keys\nexternal_id = ours\n"
        f"[profile chain]\nrole_arn = {ROLE}2\nsource_profile = role\n"
        f"[profile web]\nrole_arn = {ROLE}3\nweb_identity_token_file = {home}/token\n"
        f"[profile node]\nrole_arn = {ROLE}4\ncredential_source = Ec2InstanceMetadata\n"
        f"[profile circle]\nrole_arn = {ROLE}\nsource_profile = circle\n"
        "[profile denied]\nrole_arn = arn:aws:iam::1:role/x\nsource_profile = keys\n"
        "[profile broken]\ncredential_process = exit 7\n")
    bare = {"AWS_ACCESS_KEY_ID": "", "AWS_CONFIG_FILE": str(home / "config"), "AWS_EC2_METADATA_DISABLED": "",
            "AWS_CONTAINER_CREDENTIALS_FULL_URI": ""}
    web = {"AWS_ROLE_ARN": ROLE + "5", "AWS_WEB_IDENTITY_TOKEN_FILE": str(home / "token")}
    for identity, env in (("process", {"AWS_PROFILE": "process"}), (ROLE + "2", {"AWS_PROFILE": "chain"}),
                          (ROLE + "3", {"AWS_PROFILE": "web"}), (ROLE + "4", {"AWS_PROFILE": "node"}),
                          (ROLE + "5", web), ("instance", {}),
                          ("container", {"AWS_CONTAINER_CREDENTIALS_FULL_URI": OWN.url + "/container"})):
        assert OWN.identities(lambda: ok(CLUSTER, "hadoop", "fs", "-cat", FILE, env={**bare, **env})) == {identity}
    assert OWN.forms[0]["ExternalId"] == "ours"
    asked = OWN.asked_machine
    for said, env in (("circle", {"AWS_PROFILE": "circle"}), ("AccessDenied", {"AWS_PROFILE": "denied"}),
                      ("exit code 7", {"AWS_PROFILE": "broken"}),
                      ("InvalidIdentityToken", {**web, "AWS_WEB_IDENTITY_TOKEN_FILE": str(home / "config")}),
                      ("no keys for S3", {"EIDER_MACHINE_ROLE_USERS": ""}),
                      ("no keys for S3", {"AWS_EC2_METADATA_DISABLED": "true"}),
                      ("role is off", {"EIDER_MACHINE_ROLE_USERS": "", "AWS_PROFILE": "node"})):
        assert said in refused(CLUSTER, "hadoop", "fs", "-cat", FILE, env={**bare, **env}), said
    assert OWN.asked_machine == asked


if __name__ == "__main__":
    enter_client_python()
    os.environ.update(OWN.environment, **STAY_HERE, EIDER_MACHINE_ROLE_USERS="ada",
                      AWS_EC2_METADATA_SERVICE_ENDPOINT=OWN.url, AWS_CONTAINER_AUTHORIZATION_TOKEN="pod",
                      AWS_CONTAINER_CREDENTIALS_FULL_URI=OWN.url + "/container")
    os.environ.pop("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", None)
    main(globals())
