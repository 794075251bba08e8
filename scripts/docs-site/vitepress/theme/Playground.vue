<!-- The playground, in a frame because it has the inspector's styles. It reads and writes this page's address itself. -->
<script setup>
import { useData, withBase } from 'vitepress';
import { onMounted, ref, watchEffect } from 'vue';

const { isDark } = useData();
const address = ref();
const inner = ref();

// A frame that had its address from the start could load before `loaded` listens.
onMounted(() => {
  address.value = withBase('/play/index.html');
});

function loaded({ target }) {
  inner.value = target.contentDocument;
  // The playground's keys work without a click.
  target.contentWindow.focus();
}

watchEffect(() => {
  if (inner.value) inner.value.documentElement.dataset.theme = isDark.value ? 'dark' : 'light';
});
</script>

<template>
  <iframe
    class="playground"
    title="Raft playground"
    :src="address"
    :style="{ colorScheme: address && isDark ? 'dark' : 'light' }"
    @load="loaded"
  />
</template>

<!-- The frame fills the window below the site's bar, and the page's text follows it. -->
<style>
.playground {
  display: block;
  width: 100%;
  height: calc(100dvh - var(--vp-nav-height));
  margin-bottom: 32px;
  border: solid var(--vp-c-divider);
  border-width: 1px 0;
}
#app .Layout:has(.playground) :is(.VPDoc, .VPDoc .container, .VPDoc .content, .VPDoc .content-container) {
  max-width: none;
  padding: 0;
}
#app .Layout:has(.playground) :is(.VPLocalNav, .VPDocFooter) {
  display: none;
}
#app .playground ~ * {
  width: min(800px, 100% - 48px);
  margin-inline: auto;
}
</style>
