using Bunit;
using Fabric.Ui.Changes;
using Fabric.Ui.State;
using Fabric.Ui.Tests.Reach;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Ui.Tests.Changes;

public sealed class ChangesPageTests : BunitContext, IAsyncLifetime
{
    private PolicyOutage _outage = null!;

    public async Task InitializeAsync()
    {
        _outage = await PolicyOutage.CreateAsync();
        UiFixture.Register(Services, _outage.Source);
    }

    async Task IAsyncLifetime.DisposeAsync()
    {
        await DisposeAsync();
        await _outage.DisposeAsync();
    }

    private ViewState State => Services.GetRequiredService<ViewState>();

    [Fact]
    public void Policy_changes_are_listed_before_pod_churn()
    {
        var page = Compare();

        page.WaitForAssertion(() =>
        {
            var first = page.Find(".flips li");
            Assert.Contains("NetworkPolicy default/db changed", first.TextContent, StringComparison.Ordinal);
            Assert.Contains("ports tcp/5432 → tcp/5433", first.TextContent, StringComparison.Ordinal);
            Assert.Equal(["The cluster and its policies", "Added, removed or changed pods"], page.FindAll("h2").Select(h => h.TextContent));
        });
    }

    [Fact]
    public async Task Search_words_filter_the_changes()
    {
        var page = Compare();

        await page.ActAsync("input[type=search]", e => e.Input("default/other"));

        page.WaitForAssertion(() =>
        {
            Assert.All(page.FindAll(".flips > li"), li => Assert.Contains("default/other", li.TextContent, StringComparison.Ordinal));
            Assert.NotEmpty(page.FindAll(".flips > li"));
        });
    }

    [Fact]
    public async Task A_cause_links_to_its_event_page_with_causes_and_changes()
    {
        var navigation = Services.GetRequiredService<Microsoft.AspNetCore.Components.NavigationManager>();
        await Compare().ActAsync(".flips h3 a", link => navigation.NavigateTo(link.GetAttribute("href")!));

        var page = Render<EventPage>();

        page.WaitForAssertion(() =>
        {
            Assert.Contains("ports tcp/5432 → tcp/5433", page.Markup, StringComparison.Ordinal);
            Assert.Contains("NetworkPolicy default/db changed", page.Find("h2").TextContent, StringComparison.Ordinal);
        });
    }

    [Theory]
    [InlineData("node-a", "x", "'x' is not the number of an event: follow a link such as #1234")]
    [InlineData("node-a", "999999", "the journal of node-a has no event #999999")]
    [InlineData("node-z", "1", "there is no journal of node 'node-z' here: start the web UI with that node's journal too")]
    public void A_URL_without_a_valid_event_shows_an_error(string node, string number, string fault)
    {
        State.Set(("node", node), ("nr", number));

        var page = Render<EventPage>();

        page.WaitForAssertion(() => Assert.Equal(fault, page.Find("[role=alert]").TextContent));
    }

    private IRenderedComponent<ChangesPage> Compare()
    {
        State.Set(("since", Fabric.Messages.Rfc3339TimeConverter.Text(_outage.LastAllowedAt)));
        return Render<ChangesPage>();
    }
}
