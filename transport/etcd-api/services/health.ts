/** gRPC's health service. A running server always reports that it is serving. */
import { QuorateError } from '../../../common/api/errors.js';
import { type Service, noopListener } from '../service-types.js';

interface HealthMessage {
  readonly service: string;
}

const SERVING = { status: 1 };
const SERVICE_UNKNOWN = { status: 3 };

/** `services`: the names under which something is served here. */
export function healthService(services: ReadonlySet<string>): Service {
  const knows = ({ service }: HealthMessage): boolean => service === '' || services.has(service);
  return {
    name: 'grpc.health.v1.Health',
    unary: {
      Check: async (message: HealthMessage) => {
        if (knows(message)) return SERVING;
        throw new QuorateError('NotFound', 'unknown service');
      },
    },
    streams: {
      Watch: (streaming) => ({
        ...noopListener,
        received: (message: HealthMessage) => void streaming.send(knows(message) ? SERVING : SERVICE_UNKNOWN),
      }),
    },
  };
}
