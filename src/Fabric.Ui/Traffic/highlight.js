// Dims the lines of a traffic map that don't touch the box under the pointer, or with the focus.
function highlight(event) {
  const vertex = event.target.closest?.("[data-vertex]")?.dataset.vertex;
  for (const edge of document.querySelectorAll(".traffic [data-from]"))
    edge.toggleAttribute("data-dimmed", vertex !== undefined && edge.dataset.from !== vertex && edge.dataset.to !== vertex);
}

addEventListener("pointerover", highlight);
addEventListener("focusin", highlight);
