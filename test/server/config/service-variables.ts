/** What Kubernetes sets in a pod for services whose names begin like ours. */
export const ofKubernetes = {
  QUORATE_PORT: 'tcp://10.0.0.1:2379',
  QUORATE_CONTROL_PORT: 'tcp://10.0.0.2:80',
  QUORATE_SERVICE_HOST: '10.0.0.1',
  QUORATE_CLIENT_SERVICE_PORT_METRICS: '2381',
  QUORATE_NATS_PORT_4222_TCP_ADDR: '10.0.0.3',
  QUORATE_NATS_PORT_4222_TCP_PORT: '4222',
  ETCD_PORT: 'tcp://10.0.0.4:2379',
};
