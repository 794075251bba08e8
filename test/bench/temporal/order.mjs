/** The order flow as a workflow of Temporal, whose events are signals or updates. */
import { condition, defineSignal, defineUpdate, proxyActivities, proxySinks, setHandler } from '@temporalio/workflow';

const { charge } = proxyActivities({ startToCloseTimeout: '1m' });
const { progress } = proxySinks();

export async function order() {
  const counts = { add: 0, pay: 0 };
  for (const type of Object.keys(counts)) {
    // A signal is stored before its handler runs. An update is stored afterwards, so its caller reports it.
    setHandler(defineSignal(type), () => {
      counts[type]++;
      progress.emit('applied');
    });
    setHandler(defineUpdate(type), () => {
      counts[type]++;
    });
  }
  if (await condition(() => counts.pay > 0, '30 days')) await charge();
  progress.emit('finished');
}
