"""What Python's etcd3 client sees of a cluster, one topic a run, in lines that are alike for every etcd.

usage: python_topics.py TOPIC HOST:PORT,HOST:PORT,...
"""
import logging
import queue
import sys
import threading

import etcd3

PATIENCE_S = 20

TOPIC, ENDPOINTS = sys.argv[1], sys.argv[2].split(',')


def connect(place=0, **login):
    host, port = ENDPOINTS[place % len(ENDPOINTS)].split(':')
    return etcd3.client(host=host, port=int(port), timeout=PATIENCE_S, **login)


def key(name):
    return f'python/{TOPIC}/{name}'


def told(name):
    return name.decode('utf-8', 'backslashreplace').replace(f'python/{TOPIC}/', '')


def why(ask):
    """The class of what is raised, as programs tell them apart, and its text where it has one."""
    try:
        return f'no error, {ask()}'
    except Exception as error:
        details = getattr(error, 'details', None)
        code = getattr(error, 'code', None)
        rest = f' {code()} {details()}' if callable(details) and callable(code) else f' {error}'.rstrip()
        return type(error).__name__ + rest


def values(client):
    client.put(key('a'), 'one')
    client.put(key('b'), b'\x00\xff')
    client.put(key('empty'), '')
    value, meta = client.get(key('a'))
    print('get', value, told(meta.key), meta.version, meta.create_revision == meta.mod_revision, meta.lease_id)
    print('absent', client.get(key('z')))
    print('previous', client.put(key('a'), 'two', prev_kv=True).prev_kv.value)
    print('prefix', [(told(meta.key), value) for value, meta in client.get_prefix(key(''))])
    print('down', [told(meta.key) for _, meta in client.get_prefix(key(''), sort_order='descend', sort_target='key')])
    print('by version', [told(meta.key)
                         for _, meta in client.get_prefix(key(''), sort_order='descend', sort_target='version')][:1])
    print('keys only', [(told(meta.key), value) for value, meta in client.get_prefix(key(''), keys_only=True)])
    print('range', [told(meta.key) for _, meta in client.get_range(key('a'), key('c'))])
    print('serializable', client.get(key('b'), serializable=True)[0] in (b'\x00\xff', None))
    response = client.get_prefix_response(key(''))
    print('response', response.count, response.more, response.header.revision > 0, response.header.cluster_id != 0)
    print('all', len([meta for _, meta in client.get_all() if meta.key.startswith(key('').encode())]))
    print('if not there', client.put_if_not_exists(key('a'), 'three'), client.put_if_not_exists(key('c'), 'new'))
    print('replace', client.replace(key('a'), 'two', 'four'), client.replace(key('a'), 'two', 'five'))
    print('delete', client.delete(key('a')), client.delete(key('a')))
    gone = client.delete(key('b'), prev_kv=True, return_response=True)
    print('delete', gone.deleted, [kv.value for kv in gone.prev_kvs])
    print('delete prefix', client.delete_prefix(key('')).deleted)
    print('no key', why(lambda: client.put('', 'v')))


def transactions(client):
    client.put(key('a'), '1')
    tx = client.transactions
    for name, compare in [
        ('value', tx.value(key('a')) == '1'), ('value not', tx.value(key('a')) != '1'),
        ('version', tx.version(key('a')) > 0), ('created', tx.create(key('z')) == 0),
        ('modified', tx.mod(key('a')) < 1),
    ]:
        print(name, client.transaction(compare=[compare], success=[tx.get(key('a'))], failure=[])[0])
    succeeded, responses = client.transaction(
        compare=[tx.value(key('a')) == '1', tx.version(key('z')) == 0],
        success=[tx.put(key('b'), '2'), tx.get(key('a')), tx.delete(key('a')), tx.get(key('a'))],
        failure=[tx.put(key('b'), 'never')])
    print(succeeded, [[value for value, _ in each] if isinstance(each, list) else type(each).__name__
                      for each in responses])
    print(client.transaction(compare=[tx.value(key('b')) == '2'], success=[
        tx.txn(compare=[tx.version(key('b')) > 5], success=[tx.put(key('c'), 'no')], failure=[tx.put(key('c'), 'yes')])
    ], failure=[])[0], client.get(key('c'))[0])
    print('twice', why(lambda: client.transaction(
        compare=[], success=[tx.put(key('d'), '1'), tx.put(key('d'), '2')], failure=[])))


def leases(client):
    lease = client.lease(60)
    client.put(key('a'), 'leased', lease=lease)
    client.put(key('b'), 'leased', lease=lease.id)
    print('granted', lease.granted_ttl, 0 < lease.remaining_ttl <= 60, sorted(told(each) for each in lease.keys))
    print('attached', client.get(key('a'))[1].lease_id == lease.id)
    print('refreshed', [each.TTL for each in lease.refresh()])
    chosen = client.lease(60, lease_id=777001)
    print('chosen', chosen.id, client.get_lease_info(chosen.id).grantedTTL)
    print('again', why(lambda: client.lease(60, lease_id=777001)))
    chosen.revoke()
    lease.revoke()
    print('after revoke', client.get(key('a')), client.get(key('b')))
    print('gone', client.get_lease_info(lease.id).TTL, [each.TTL for each in client.refresh_lease(lease.id)])
    print('revoked again', why(lease.revoke))
    print('put with it', why(lambda: client.put(key('a'), 'v', lease=lease)))
    short = client.lease(2)
    events, cancel = client.watch(key('short'))
    client.put(key('short'), 'v', lease=short)
    print('expires', [type(next(events)).__name__ for _ in range(2)])
    cancel()


def locks(client):
    """Where a lock is held already, Debian's package fails in a library of its own: it waits for no lock."""
    first, second = client.lock('python', ttl=30), connect(1).lock('python', ttl=30)
    print('acquire', first.acquire(), first.is_acquired(), second.is_acquired())
    print('refresh', [each.TTL for each in first.refresh()])
    print('release', first.release(), first.is_acquired(), second.acquire(), second.is_acquired())
    second.release()
    with client.lock('python', ttl=30) as held:
        print('inside', held.is_acquired(), client.get(held.key)[0] == held.uuid)
    print('outside', held.is_acquired(), client.get(held.key))


def watches(client):
    tell = queue.Queue()
    callback = client.add_watch_callback(key('a'), lambda response: [tell.put(event) for event in response.events])
    events, cancel = client.watch_prefix(key(''))
    client.put(key('a'), '1')
    client.put(key('b'), '2')
    client.delete(key('a'))

    def show(event):
        return type(event).__name__, told(event.key), event.value, event.version

    print('iterator', [show(next(events)) for _ in range(3)])
    print('callback', [show(tell.get(timeout=PATIENCE_S)) for _ in range(2)])
    client.cancel_watch(callback)
    cancel()
    client.put(key('a'), 'unseen')
    print('after cancel', tell.qsize(), list(events))
    revision = client.get(key('b'))[1].mod_revision
    past, cancel = client.watch_prefix(key(''), start_revision=revision, prev_kv=True)
    print('past', [(show(event), event.prev_value) for event in (next(past) for _ in range(3))])
    cancel()
    threading.Timer(0.3, lambda: client.put(key('once'), 'v')).start()
    print('once', show(client.watch_once(key('once'), timeout=PATIENCE_S)))
    print('never', why(lambda: client.watch_once(key('never'), timeout=1)))
    responses, cancel = client.watch_response(key('r'))
    client.put(key('r'), 'v')
    response = next(responses)
    print('response', len(response.events), response.header.revision > 0)
    cancel()
    current = client.get_response(key('a')).header.revision
    client.compact(current)
    old, cancel = client.watch_prefix(key(''), start_revision=revision)
    print('compacted', why(lambda: next(old)))
    print('compacted again', why(lambda: client.compact(current)))
    print('compacted future', why(lambda: client.compact(current + 100000)))
    client.put(key('a'), 'newer')
    print('physical', client.compact(client.get_response(key('a')).header.revision, physical=True) is None)


def cluster(client):
    members = list(client.members)
    print('members', len(members), all(member.name for member in members),
          sorted(len(member.client_urls) for member in members), sorted(len(member.peer_urls) for member in members))
    print('sent where we came from', sorted(url for member in members for url in member.client_urls)
          == sorted(f'http://{each}' for each in ENDPOINTS))
    status = client.status()
    print('status', status.version != '', status.db_size > 0, status.leader.name in [each.name for each in members],
          status.raft_index > 0, status.raft_term > 0)
    print('alarms', list(client.list_alarms()), list(client.disarm_alarm()))
    print('defragment', client.defragment())
    print('hash', client.hash() != 0)
    with connect(2) as other:
        other.put(key('a'), 'by another')
    print('another member', client.get(key('a'))[0])
    nobody = etcd3.client(host='127.0.0.1', port=1, timeout=2)
    print('nobody there', why(lambda: nobody.get('a')))


def users(nobody):
    print('without a user', why(lambda: nobody.get(key('a'))))
    print('a wrong password', why(lambda: connect(user='python', password='wrong')))
    client = connect(1, user='python', password='python-secret')
    # gRPC refuses to send this client's call credentials without TLS. The token is in its metadata too.
    client.call_credentials = None
    lease = client.lease(30)
    client.put(key('a'), 'one', lease=lease)
    print('get', client.get(key('a'))[0], 'renewed', lease.refresh()[0].TTL)
    print('elsewhere', why(lambda: client.put('other', 'x')))


logging.disable(logging.CRITICAL)
TOPICS = {each.__name__: each for each in (values, transactions, leases, locks, watches, cluster, users)}
TOPICS[TOPIC](connect())
