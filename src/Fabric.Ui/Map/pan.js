// Lets the mouse drag a map that is larger than its viewport. Touch and keys scroll it anyway.
let drag = null;

addEventListener("pointerdown", (event) => {
  const viewport = event.pointerType === "mouse" && event.button === 0 && event.target.closest(".viewport svg")?.closest(".viewport");
  drag = viewport ? { viewport, x: event.clientX, y: event.clientY, left: viewport.scrollLeft, top: viewport.scrollTop, hasMoved: false } : null;
});

addEventListener("pointermove", (event) => {
  if (!drag || event.buttons !== 1) return;
  const [dx, dy] = [event.clientX - drag.x, event.clientY - drag.y];
  drag.hasMoved ||= Math.hypot(dx, dy) > 4;
  drag.viewport.scrollTo(drag.left - dx, drag.top - dy);
});

// A drag that begins on a link neither follows it nor drags it.
addEventListener("dragstart", (event) => drag && event.preventDefault());
addEventListener("click", (event) => {
  if (drag?.hasMoved) {
    event.preventDefault();
    event.stopPropagation();
  }
  drag = null;
}, { capture: true });
