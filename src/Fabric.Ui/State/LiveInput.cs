using Microsoft.AspNetCore.Components;
using Microsoft.AspNetCore.Components.Rendering;

namespace Fabric.Ui.State;

/// <summary>An input element that reports each keystroke or drag. Use it instead of <c>@bind:event="oninput"</c>.</summary>
/// <remarks>
/// That binding gets a new event handler with each render. On a busy server, Blazor can discard the old handler while input events for it are still
/// queued, and these are lost. This element keeps one handler.
/// </remarks>
public sealed class LiveInput : ComponentBase
{
    [Parameter]
    public string Value { get; set; } = "";

    [Parameter]
    public EventCallback<string> ValueChanged { get; set; }

    [Parameter(CaptureUnmatchedValues = true)]
    public IReadOnlyDictionary<string, object>? Attributes { get; set; }

    protected override void BuildRenderTree(RenderTreeBuilder builder)
    {
        builder.OpenElement(0, "input");
        builder.AddMultipleAttributes(1, Attributes);
        builder.AddAttribute(2, "value", Value);
        builder.AddAttribute(3, "oninput", EventCallback.Factory.Create<ChangeEventArgs>(this, ChangeAsync));
        // Without this, a late render would overwrite what the user has typed since.
        builder.SetUpdatesAttributeName("value");
        builder.CloseElement();
    }

    private Task ChangeAsync(ChangeEventArgs e) => ValueChanged.InvokeAsync(Value = e.Value as string ?? "");
}
