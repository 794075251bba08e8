/** `quorate` that reports log format 2, as a version without users does. */
import { PeerProtocol } from '../../../transport/peers/protocol.js';

const { prototype } = PeerProtocol;
const real = Object.getOwnPropertyDescriptors(prototype);
let own: bigint;
prototype.open = async function (self, handlers) {
  own = self.member.id;
  await real.open.value?.call(this, self, handlers);
};
prototype.sendClientUrls = function (to, known) {
  const reports = known.map((report) => (report.member === own ? { ...report, format: 2 } : report));
  real.sendClientUrls.value?.call(this, to, reports);
};
prototype.sendMembership = function (message) {
  real.sendMembership.value?.call(this, message.type === 'join.requested' ? { ...message, format: 2 } : message);
};

await import('../../../cli/main.js');
