<!-- The playground, in a frame because it has the inspector's styles. It gets the page's query and colours. -->
<script setup>
import { useData, withBase } from 'vitepress';
import { onMounted, onUnmounted, ref, watchEffect } from 'vue';

const { isDark } = useData();
const address = ref();
const inner = ref();

// VitePress announces no change of the query, so it is read again after each click and each step in the history.
const events = ['click', 'popstate'];
const readQuery = () => setTimeout(() => (address.value = withBase('/play/index.html') + location.search));
onMounted(() => {
  readQuery();
  for (const event of events) addEventListener(event, readQuery);
});
onUnmounted(() => events.forEach((event) => removeEventListener(event, readQuery)));

watchEffect(() => {
  if (inner.value) inner.value.documentElement.dataset.theme = isDark.value ? 'dark' : 'light';
});
</script>

<template>
  <iframe
    v-if="address"
    :key="address"
    class="playground"
    title="Raft playground"
    :src="address"
    :style="{ colorScheme: isDark ? 'dark' : 'light' }"
    @load="inner = $event.target.contentDocument"
  />
</template>
