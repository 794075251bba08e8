"""Registers itself, follows config/ and campaigns, with nothing but a NATS client. Usage: python main.py NAME"""
import asyncio
import json
import os
import random
import signal
import ssl
import sys
import tempfile
import time
import uuid

import nats


def read_app():
    """The application's file from `quorate init`. Without one, the cluster must be open to all."""
    path = os.environ.get("QUORATE_APP_FILE")
    if not path:
        return {"servers": os.environ.get("QUORATE_SERVERS", "nats://127.0.0.1:4222").split(",")}
    with open(path, encoding="utf-8-sig") as file:
        app = json.load(file)
    if "servers" not in app:
        sys.exit(f'{path} must have "servers"')
    return app


APP = read_app()
CLUSTER = APP.get("clusterName", "quorate")
PREFIX = f"/{APP['username'].split('.')[0]}/" if "username" in APP else ""  # the keys that it may use
SENDER = uuid.uuid4().hex  # under load, named senders take turns
token = ""


async def send(nc, subject, request, token=""):
    headers = {"Quorate-Timeout-Ms": "3000", "Quorate-Sender": SENDER}
    if token:
        headers["Quorate-Token"] = token
    pending = nc.request(f"{CLUSTER}.{subject}", json.dumps(request).encode(), timeout=3, headers=headers)
    message = await asyncio.shield(pending)  # on its own, a request can swallow a cancellation
    return json.loads(message.data)


async def send_as_user(nc, subject, request):
    """Logs in whenever the cluster asks for it, and then sends the request again."""
    global token
    response = await send(nc, subject, request, token)
    error = response.get("error", {})
    needs_login = error.get("code") == "Unauthenticated" or error.get("message") == "etcdserver: user name is empty"
    if not needs_login or "username" not in APP:
        return response
    login = await send(nc, "auth.authenticate", {"name": APP["username"], "password": APP["userPassword"]})
    if "error" in login:
        return login
    token = login["token"]
    return await send(nc, subject, request, token)


async def call(nc, subject, expires=0, **request):
    """Repeats a request until it succeeds. Also returns when the last attempt was sent."""
    pause = 0.25
    while True:
        sent = time.monotonic()
        try:
            response = await send_as_user(nc, subject, request)
            if "error" not in response:
                return response, sent
            raise ValueError(response["error"])
        except (nats.errors.Error, ValueError) as error:  # also a timeout, no responders, or no connection
            print(subject, "failed:", error, file=sys.stderr)
        if time.monotonic() < expires:  # the caller's lease can still be saved
            pause = min(pause, 1)
        await asyncio.sleep(random.uniform(pause / 2, pause))
        pause = min(2 * pause, 4)


async def register(nc, name):
    key, value = f"{PREFIX}services/{name}", json.dumps({"Addr": f"{name}:8080"})
    expires = 0
    while True:
        _, sent = await call(nc, "kv.put", expires, key=key, value=value, ttl=10, renew=True)
        expires = sent + 10
        await asyncio.sleep(random.uniform(2.5, 3.5))


async def follow(nc):
    config, cursor = {}, ""
    while True:
        response, _ = await call(nc, "watch.history", key=f"{PREFIX}config/", prefix=True, cursor=cursor, wait_ms=2000)
        if response["reset"]:
            config = {}
        for event in response["events"]:
            key = str(event["kv"]["key"])
            config.pop(key, None)
            if event["type"] == "put" and "omitted" not in event:
                config[key] = event["kv"]["value"]
        if response["complete"] and (response["reset"] or response["events"]):
            print("config", config, flush=True)
        cursor = response["cursor"]


async def lead(nc, name):
    election = f"{PREFIX}boss"
    holder, expires = str(uuid.uuid4()), 0
    try:
        while True:
            response, sent = await call(
                nc, "election.campaign", expires, name=election, holder=holder, value=name, ttl=10, wait_ms=2000
            )
            expires = sent + 10
            if response["held"] and time.monotonic() + 1 < sent + response["valid_ms"] / 1000:
                print("leading with token", response["rev"], flush=True)
                await asyncio.sleep(1)  # one step of work, which must end within valid_ms
    finally:
        await asyncio.wait_for(call(nc, "election.resign", name=election, holder=holder), 2)


def tls_context(tls):
    context = ssl.create_default_context(cadata=tls.get("ca"))
    if "cert" in tls:
        with tempfile.NamedTemporaryFile("w") as file:  # ssl reads a key only from a file
            print(tls["cert"], tls["key"], sep="\n", file=file, flush=True)
            context.load_cert_chain(file.name)
    return context


async def connect():
    return await nats.connect(
        APP["servers"],
        user=APP.get("user"),
        password=APP.get("password"),
        user_credentials=APP.get("creds"),
        tls=tls_context(APP["tls"]) if "tls" in APP else None,
        inbox_prefix=APP.get("inboxPrefix", "_INBOX"),
        max_reconnect_attempts=-1,
        ping_interval=1,
        pending_size=0,
    )


async def main(name):
    nc = await connect()
    leading = asyncio.create_task(lead(nc, name))
    for stop in (signal.SIGINT, signal.SIGTERM):
        asyncio.get_running_loop().add_signal_handler(stop, leading.cancel)
    try:
        await asyncio.gather(register(nc, name), follow(nc), leading)
    except (asyncio.CancelledError, asyncio.TimeoutError):
        await nc.close()


if __name__ == "__main__":
    asyncio.run(main(sys.argv[1]))
