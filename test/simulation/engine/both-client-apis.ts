/**
 * Joins a node's two client APIs: the simulated one for simulated clients, and the real one for the product's clients.
 */
import type { ClientApi } from '../../../transport/ports/client-api.js';

export const bothClientApis = (simulated: ClientApi, own: ClientApi): ClientApi => ({
  async open(self, handlers) {
    await simulated.open(self, handlers);
    // The simulated API alone reports the state of the connection.
    await own.open(self, { ...handlers, link: () => undefined });
  },
  findServing: () => own.findServing(),
  async serve(cluster) {
    await simulated.serve(cluster);
    await own.serve(cluster);
  },
  noteLeader(known) {
    simulated.noteLeader(known);
    own.noteLeader(known);
  },
  requireClusterId(required) {
    simulated.requireClusterId(required);
    own.requireClusterId(required);
  },
  missLeader(missed) {
    simulated.missLeader(missed);
    own.missLeader(missed);
  },
  lead(term) {
    simulated.lead(term);
    own.lead(term);
  },
  retire(term) {
    simulated.retire(term);
    own.retire(term);
  },
  get feed() {
    return own.feed;
  },
  sendEchoes: () => simulated.sendEchoes(),
  get counter() {
    return own.counter;
  },
  get meters() {
    return own.meters;
  },
  async drain() {
    await Promise.all([simulated.drain(), own.drain()]);
  },
  async close() {
    await simulated.close();
    await own.close();
  },
});
