"""Registers itself, follows config/ and campaigns, with nothing but a NATS client. Usage: python main.py NAME"""
import asyncio
import json
import os
import signal
import sys
import time
import uuid

import nats


async def call(nc, subject, **request):
    """Repeats a request until it succeeds. Also returns when the last attempt was sent."""
    while True:
        sent = time.monotonic()
        try:
            pending = nc.request(f"quorate.{subject}", json.dumps(request).encode(), timeout=3)
            message = await asyncio.shield(pending)  # on its own, a request can swallow a cancellation
            response = json.loads(message.data)
            if "error" not in response:
                return response, sent
            if not response["error"].get("retry"):
                raise RuntimeError(response["error"])
        except nats.errors.Error:  # a timeout, no responders, or no connection
            pass
        await asyncio.sleep(0.25)


async def register(nc, name):
    while True:
        await call(nc, "kv.put", key=f"services/{name}", value="up", ttl=10, renew=True)
        await asyncio.sleep(3)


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
    holder = str(uuid.uuid4())
    try:
        while True:
            response, sent = await call(
                nc, "election.campaign", name="boss", holder=holder, value=name, ttl=10, wait_ms=2000
            )
            if response["held"] and time.monotonic() + 1 < sent + response["valid_ms"] / 1000:
                print("leading with token", response["rev"], flush=True)
                await asyncio.sleep(1)  # one step of work, which must end within valid_ms
    finally:
        await asyncio.wait_for(call(nc, "election.resign", name="boss", holder=holder), 2)


async def main(name):
    servers = os.environ.get("QUORATE_SERVERS", "nats://127.0.0.1:4222")
    nc = await nats.connect(servers.split(","), max_reconnect_attempts=-1)
    leading = asyncio.create_task(lead(nc, name))
    for stop in (signal.SIGINT, signal.SIGTERM):
        asyncio.get_running_loop().add_signal_handler(stop, leading.cancel)
    try:
        await asyncio.gather(register(nc, name), follow(nc), leading)
    except (asyncio.CancelledError, asyncio.TimeoutError):
        await nc.close()


asyncio.run(main(sys.argv[1]))
