using Bunit;
using Fabric.History;
using Fabric.Ui.State;
using Microsoft.AspNetCore.Components.Rendering;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Ui.Tests.State;

public sealed class ViewTests : BunitContext
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_late_result_does_not_replace_that_of_a_newer_load(bool isFault)
    {
        await using var story = await UiFixture.CreateAsync();
        UiFixture.Register(Services, story.Source);
        var view = Render<Echo>();

        await view.InvokeAsync(() =>
        {
            Services.GetRequiredService<ViewState>().Set(("word", "newer"));
            if (isFault)
                view.Instance.First.SetException(new HistoryException("older"));
            else
                view.Instance.First.SetResult("older");
        });

        view.WaitForAssertion(() => Assert.Equal("newer", view.Markup));
    }

    /// <summary>Shows a query parameter. If it is absent, waits for a result and ignores cancellation.</summary>
    private sealed class Echo : View
    {
        private string? _word;

        public TaskCompletionSource<string> First { get; } = new();

        protected override async Task LoadAsync(CancellationToken cancellationToken) => _word = State["word"] ?? await First.Task;

        protected override void BuildRenderTree(RenderTreeBuilder builder) => builder.AddContent(0, Fault ?? _word);
    }
}
