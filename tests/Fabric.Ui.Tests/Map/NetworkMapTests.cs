using Bunit;
using Fabric.History.Tests;
using Fabric.Ui.Map;
using Fabric.Ui.State;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Ui.Tests.Map;

public sealed class NetworkMapTests : BunitContext, IAsyncLifetime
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

    [Fact]
    public void The_map_shows_the_pods_at_the_selected_moment()
    {
        var map = Render<NetworkMap>();
        map.WaitForAssertion(() => Assert.Equal(["default/db-0"], PodsOn(map)));

        Services.GetRequiredService<ViewState>().SelectMoment(Story.Start.AddSeconds(30));

        map.WaitForAssertion(() => Assert.Equal(["default/web-0"], PodsOn(map)));
    }

    [Fact]
    public void A_selected_pod_appears_in_the_URL_and_in_the_side_panel()
    {
        Services.GetRequiredService<ViewState>().Select(new Selection(Selection.Pod, "default/db-0"));

        var map = Render<NetworkMap>();

        map.WaitForAssertion(() =>
        {
            Assert.Contains("10.244.1.3", map.Find("aside dl").TextContent, StringComparison.Ordinal);
            Assert.Equal("true", map.Find(".pod").GetAttribute("aria-current"));
            Assert.DoesNotContain("on=", map.Find(".pod").GetAttribute("href"), StringComparison.Ordinal);
        });
    }

    private static string[] PodsOn(IRenderedComponent<NetworkMap> map) => [.. map.FindAll(".pod text").Select(t => t.TextContent)];
}
