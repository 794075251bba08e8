"""Gives work to TypeScript workers. Usage: python produce.py task NAME DELAY_MS, or event ID TYPE EVENT_ID"""
import asyncio
import json
import sys
import time
import uuid

from main import PREFIX, call, connect


async def schedule(nc, prefix, name, work, delay_ms=0):
    """Returns False if a task with this name exists."""
    clock, _ = await call(nc, "kv.timeline")
    task = {"name": name, "work": work, "state": "Scheduled", "attempt": 0, "attemptsMax": 3}
    task |= {"scheduledAtMs": clock["time_ms"], "dueAtMs": clock["time_ms"] + delay_ms}
    key = f"{prefix}/task/{name}"
    puts = [{"put": {"key": key, "value": json.dumps(task)}}]
    if delay_ms > 0:  # without this, a worker of 0.11.0 would run it at once
        puts.append({"put": {"key": f"{prefix}/claim/{name}"}})
    response, _ = await call(nc, "kv.txn", compare=[{"key": key, "version": 0}], success=puts)
    return response["succeeded"]


async def send_event(nc, workflow, instance, event, event_id):
    """Returns False if the instance has accepted this event id before."""
    clock, _ = await call(nc, "kv.timeline")
    escaped = instance.replace("%", "%25").replace("/", "%2F")
    inbox = f"{workflow}/queue/{sum(instance.encode()) % 16}/inbox/{escaped}/"
    key = f"{inbox}{time.time_ns()}-{uuid.uuid4().hex}"
    accepted = f"{workflow}/accepted/{escaped}/{event_id}"
    is_running = {"key": f"{workflow}/instance/{escaped}", "result": "greater", "version": 0}
    letter = json.dumps({"event": event, "atMs": clock["time_ms"]})
    response, _ = await call(
        nc,
        "kv.txn",
        compare=[is_running, {"key": accepted, "version": 0}],
        success=[{"put": {"key": key, "value": letter}}, {"put": {"key": accepted}}],
        failure=[{"range": {"key": accepted}}],
    )
    if not response["succeeded"] and not response["responses"][0]["range"]["kvs"]:
        raise LookupError(f"the instance {instance} of {workflow} is unknown, or has finished")
    return response["succeeded"]


async def main():
    nc = await connect()
    try:
        match sys.argv[1:]:
            case ["task", name, delay_ms]:
                print(await schedule(nc, f"{PREFIX}mail", name, {"to": name}, int(delay_ms)))
            case ["event", instance, kind, event_id]:
                print(await send_event(nc, f"{PREFIX}orders", instance, {"type": kind}, event_id))
            case _:
                sys.exit(__doc__)
    finally:
        await nc.close()


if __name__ == "__main__":
    asyncio.run(main())
