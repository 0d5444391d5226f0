using Bunit;
using Fabric.Ui.Timeline;
using Fabric.Ui.State;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Ui.Tests.Timeline;

public sealed class TimelineBarTests : BunitContext, IAsyncLifetime
{
    private UiFixture _fixture = null!;

    public async Task InitializeAsync()
    {
        _fixture = await UiFixture.CreateAsync();
        UiFixture.Register(Services, _fixture.Source);
    }

    async Task IAsyncLifetime.DisposeAsync()
    {
        await DisposeAsync();
        await _fixture.DisposeAsync();
    }

    private ViewState State => Services.GetRequiredService<ViewState>();

    [Fact]
    public async Task The_slider_selects_the_moment_and_its_right_end_follows_new_events()
    {
        var timeline = Render<TimelineBar>();

        await timeline.ActAsync("input[type=range]", e => e.Input("3"));
        timeline.WaitForAssertion(() => Assert.NotNull(State.At));
        await timeline.ActAsync("input[type=range]", e => e.Input(e.GetAttribute("max")));
        timeline.WaitForAssertion(() => Assert.Null(State.At));
    }

    [Theory]
    [InlineData("0001-01-01T00:00:00Z")]
    [InlineData("9999-12-31T23:59:59Z")]
    [InlineData("yesterday")]
    public void A_URL_with_an_invalid_time_shows_the_present(string at)
    {
        State.Set((ViewState.MomentParameter, at));

        Assert.Null(State.At);
    }

    [Fact]
    public void Faults_and_restarts_have_markers_with_descriptions()
    {
        var timeline = Render<TimelineBar>();

        timeline.WaitForAssertion(() =>
        {
            var markers = timeline.FindAll("use title").Select(t => t.TextContent).ToArray();
            Assert.Contains(markers, s => s.Contains("node-a: attachment failed at interface: the pod's namespace is gone", StringComparison.Ordinal));
            Assert.Contains(markers, s => s.Contains("node-a: agent 0.1.0 started", StringComparison.Ordinal));
        });
    }

    [Fact]
    public async Task The_buttons_go_from_one_marked_event_to_the_other()
    {
        var timeline = Render<TimelineBar>();

        await timeline.ActAsync("[aria-label='Go to the previous marked event']", e => e.Click());
        timeline.WaitForAssertion(() => Assert.Equal(History.Tests.Story.Start.AddSeconds(130), State.At));
        await timeline.ActAsync("[aria-label='Go to the previous marked event']", e => e.Click());

        timeline.WaitForAssertion(() => Assert.Equal(History.Tests.Story.Start.AddMilliseconds(125_040), State.At));
    }
}
