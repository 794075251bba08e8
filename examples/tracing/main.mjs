/** Shows the client's calls in OpenTelemetry traces. Two orders share their batches, and each gets its own spans. */
import { context, SpanKind, SpanStatusCode, trace } from '@opentelemetry/api';
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks';
import { InMemorySpanExporter, SimpleSpanProcessor, TracerProvider } from '@opentelemetry/sdk-trace';
import { connectToCluster } from '../../dist/examples/connecting.js';

// Your program has set up the SDK already, with an exporter to your collector.
const exporter = new InMemorySpanExporter();
context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
trace.setGlobalTracerProvider(new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter })] }));

const tracer = trace.getTracer('quorate');

/** Copy this function, and pass it to `connect`. */
function onCall({ operation, key }) {
  const attributes = { 'db.system.name': 'quorate', 'db.operation.name': operation, 'quorate.key': key };
  const span = tracer.startSpan(operation, { kind: SpanKind.CLIENT, attributes });
  return (error) => {
    if (error) {
      span.setAttribute('error.type', error.code);
      span.setStatus({ code: SpanStatusCode.ERROR, message: error.message });
    }
    span.end();
  };
}

const client = await connectToCluster({ onCall });

const handleOrder = (name, options) =>
  tracer.startActiveSpan(`order ${name}`, async (span) => {
    try {
      await client.text.get(`traced/${name}`);
      await client.text.put(`traced/${name}`, 'paid', options);
    } finally {
      span.end();
    }
  });

// The second order fails, because there is no such lease.
await Promise.allSettled([handleOrder('a'), handleOrder('b', { lease: 404n })]);
await client.close();

const spans = exporter.getFinishedSpans();
const childrenOf = (id) => spans.filter((span) => span.parentSpanContext?.spanId === id);
for (const order of childrenOf(undefined)) {
  for (const { name, attributes, status } of childrenOf(order.spanContext().spanId)) {
    console.log(`${order.name} > ${name} ${attributes['quorate.key']}: ${status.message ?? 'ok'}`);
  }
}
