"""Registers itself, follows config/ and campaigns, with nothing but a NATS client. Usage: python main.py NAME"""
import asyncio
import json
import os
import random
import signal
import sys
import time
import uuid

import nats


async def call(nc, subject, expires=0, **request):
    """Repeats a request until it succeeds. Also returns when the last attempt was sent."""
    body, pause = json.dumps(request).encode(), 0.25
    while True:
        sent = time.monotonic()
        try:
            pending = nc.request(f"quorate.{subject}", body, timeout=3, headers={"Quorate-Timeout-Ms": "3000"})
            message = await asyncio.shield(pending)  # on its own, a request can swallow a cancellation
            response = json.loads(message.data)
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
    expires = 0
    while True:
        _, sent = await call(nc, "kv.put", expires, key=f"services/{name}", value="up", ttl=10, renew=True)
        expires = sent + 10
        await asyncio.sleep(random.uniform(2.5, 3.5))


async def follow(nc):
    config, cursor = {}, ""
    while True:
        response, _ = await call(nc, "watch.history", key="config/", prefix=True, cursor=cursor, wait_ms=2000)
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
    holder, expires = str(uuid.uuid4()), 0
    try:
        while True:
            response, sent = await call(
                nc, "election.campaign", expires, name="boss", holder=holder, value=name, ttl=10, wait_ms=2000
            )
            expires = sent + 10
            if response["held"] and time.monotonic() + 1 < sent + response["valid_ms"] / 1000:
                print("leading with token", response["rev"], flush=True)
                await asyncio.sleep(1)  # one step of work, which must end within valid_ms
    finally:
        await asyncio.wait_for(call(nc, "election.resign", name="boss", holder=holder), 2)


async def main(name):
    servers = os.environ.get("QUORATE_SERVERS", "nats://127.0.0.1:4222")
    nc = await nats.connect(servers.split(","), max_reconnect_attempts=-1, ping_interval=1, pending_size=0)
    leading = asyncio.create_task(lead(nc, name))
    for stop in (signal.SIGINT, signal.SIGTERM):
        asyncio.get_running_loop().add_signal_handler(stop, leading.cancel)
    try:
        await asyncio.gather(register(nc, name), follow(nc), leading)
    except (asyncio.CancelledError, asyncio.TimeoutError):
        await nc.close()


asyncio.run(main(sys.argv[1]))
