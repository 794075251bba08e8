/** The order flow as a workflow of Temporal. Its sink is called before the server has stored the step. */
import { condition, defineSignal, proxyActivities, proxySinks, setHandler } from '@temporalio/workflow';

const { charge } = proxyActivities({ startToCloseTimeout: '1m' });
const { progress } = proxySinks();

export async function order() {
  const state = { items: 0, isPaid: false };
  setHandler(defineSignal('add'), () => {
    state.items++;
    progress.emit('applied');
  });
  setHandler(defineSignal('pay'), () => {
    state.isPaid = true;
    progress.emit('applied');
  });
  if (await condition(() => state.isPaid, '30 days')) await charge();
  progress.emit('finished');
}
