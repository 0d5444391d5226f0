using Bunit;
using Fabric.Ui.State;

namespace Fabric.Ui.Tests.State;

public sealed class LiveInputTests
{
    [Fact]
    public async Task Its_event_handler_outlives_each_render_so_that_no_queued_keystroke_is_lost()
    {
        await using var context = new BunitContext();
        var typed = new List<string>();
        var input = context.Render<LiveInput>(parameters => parameters.Add(p => p.ValueChanged, typed.Add));
        var handler = input.Find("input").GetAttribute("blazor:oninput");

        input.Find("input").Input("a");
        input.Find("input").Input("ab");

        Assert.Equal(["a", "ab"], typed);
        Assert.Equal("ab", input.Find("input").GetAttribute("value"));
        Assert.NotNull(handler);
        Assert.Equal(handler, input.Find("input").GetAttribute("blazor:oninput"));
    }
}
