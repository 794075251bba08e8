<!-- A Mermaid diagram in the page's colours. It shrinks while its text can be read, and a click enlarges it. -->
<script>
import { useData, withBase } from 'vitepress';
import { nextTick, onMounted, ref, watch } from 'vue';

let loading;
let drawn = 0;

/** Only pages with a diagram load Mermaid. */
function loadMermaid() {
  return (loading ??= new Promise((resolve, reject) => {
    const script = document.createElement('script');
    script.src = withBase('/mermaid.js');
    script.onload = () => resolve(window.mermaid);
    script.onerror = () => {
      loading = undefined;
      reject(new Error(`${script.src} did not load`));
    };
    document.head.append(script);
  }));
}
</script>

<script setup>
const props = defineProps({ source: String });
const text = decodeURIComponent(props.source);
const { isDark } = useData();
const svg = ref('');
const failure = ref('');
const width = ref('');
const dialog = ref();
const isOpen = ref(false);

async function draw() {
  try {
    const mermaid = await loadMermaid();
    mermaid.initialize({
      startOnLoad: false,
      suppressErrorRendering: true,
      theme: isDark.value ? 'dark' : 'neutral',
      sequence: { width: 100, actorMargin: 24, mirrorActors: false },
    });
    drawn += 1;
    svg.value = (await mermaid.render(`diagram-${drawn}`, text)).svg;
    width.value = /max-width: ([\d.]+px)/.exec(svg.value)?.[1];
    failure.value = '';
  } catch (error) {
    failure.value = `This diagram could not be drawn: ${error.message}\n\n${text}`;
  }
}

async function open() {
  isOpen.value = true;
  dialog.value.showModal();
  await nextTick();
  dialog.value.firstElementChild.scrollIntoView({ block: 'center', inline: 'center' });
}

onMounted(draw);
watch(isDark, draw);
</script>

<template>
  <div class="diagram" :style="{ '--diagram-width': width }">
    <pre v-if="failure">{{ failure }}</pre>
    <button v-else title="Enlarge the diagram" @click="open" v-html="svg" />
    <dialog ref="dialog" @click="dialog.close()" @close="isOpen = false">
      <div v-if="isOpen" v-html="svg" />
    </dialog>
  </div>
</template>
