"""The direct client for Python, as a driver of api_drivers.py. $AREG_SEEDS names the cluster."""

import json
import sys
import threading

import areg

TIMEOUT_SECONDS = 1
LEASE_SECONDS = 0.5
ERRORS = {areg.NotFound: "not_found", areg.Stale: "stale", areg.Busy: "busy", areg.Unavailable: "unavailable",
          areg.MaybeApplied: "unknown"}

client = areg.Client(timeout=TIMEOUT_SECONDS)
locks = {}  # by token
printing = threading.Lock()


def transact(command, reply):
    tries = reply["tries"] = []

    def change(txn):
        index, values = len(tries), []
        tries.append(values)
        for key in command["keys"]:
            values.append(txn.get(key, b"").decode())
        for key, old in zip(command["keys"][:command["write_count"]], values):
            txn[key] = f"{int(old.partition('.')[0] or 0) + 1}.{command['value']}{index:02x}".encode()
        return b"%d" % index

    reply["reply"] = client.transact(change, request=command.get("request")).decode()


def run(command, reply):
    key, value = command.get("key"), command.get("value", "").encode()
    match command["op"]:
        case "get":
            data, tag = client.read(key)
            reply |= {"value": data.decode(), "tag": str(tag)}
        case "put":
            reply["tag"] = str(client.put(key, value))
        case "update":
            reply["tag"] = str(client.put(key, value, base=command["base"]))
        case "create":
            client.create(key, value)
        case "delete":
            client.delete(key)
        case "increment":
            client.increment(key)
        case "append":
            client.log(key).append(value)
        case "lock":
            lock = client.lock(key, lease=LEASE_SECONDS, wait=0)
            lock.acquire()
            reply["token"] = str(lock.token)
            locks[reply["token"]] = lock
        case "unlock":
            locks.pop(command["token"]).release()
        case "fenced_get":
            reply["value"] = client.fenced_get(key, token=None).decode()
        case "fenced_put":
            client.fenced_put(key, value, token=int(command["token"]))
        case "transact":
            transact(command, reply)


def answer(command):
    reply = {"id": command["id"]}
    try:
        run(command, reply)
    except areg.Error as error:
        reply |= {"error": ERRORS.get(type(error), type(error).__name__), "message": str(error)}
    with printing:
        print(json.dumps(reply), flush=True)


for line in sys.stdin:
    threading.Thread(target=answer, args=[json.loads(line)], daemon=True).start()
