/** Moleculer as its users set it up to find services through etcd. */
import { type Context, ServiceBroker } from 'moleculer';

export const greeter = {
  name: 'greeter',
  actions: { hello: ({ broker }: Context) => `hello from ${broker.nodeID}` },
};

export async function startBroker(nodeID: string, nats: string, hosts: readonly string[]): Promise<ServiceBroker> {
  const broker = new ServiceBroker({
    nodeID,
    logger: false,
    transporter: { type: 'NATS', options: { url: nats } },
    heartbeatInterval: 1,
    heartbeatTimeout: 10,
    registry: { discoverer: { type: 'Etcd3', options: { etcd: { hosts: hosts.map((host) => `http://${host}`) } } } },
  });
  await broker.start();
  return broker;
}
