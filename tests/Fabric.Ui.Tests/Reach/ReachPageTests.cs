using AngleSharp.Dom;
using Bunit;
using Fabric.FlowRecords;
using Fabric.History.Tests;
using Fabric.History.Tests.Traffic;
using Fabric.Messages;
using Fabric.Ui.Reach;
using Fabric.Ui.State;
using Fabric.Ui.Tests.Traffic;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Ui.Tests.Reach;

public sealed class ReachPageTests : BunitContext, IAsyncLifetime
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
    public void A_denied_connection_shows_its_start_time_cause_and_fix()
    {
        var page = Ask("5432");

        page.WaitForAssertion(() =>
        {
            Assert.Matches("^✗ .* since .*NetworkPolicy default/db denies it", Text(page.Find(".answer")));
            Assert.Contains("NetworkPolicy default/db changed", Text(page.Find(".causes")), StringComparison.Ordinal);
            Assert.StartsWith("Add a separate rule for only tcp/5432", Text(page.Find(".remedy")), StringComparison.Ordinal);
            Assert.Contains(page.FindAll(".answer a"), link => link.GetAttribute("href")!.Contains("policies", StringComparison.Ordinal));
        });
    }

    [Fact]
    public void The_verdict_follows_the_selected_moment()
    {
        State.SelectMoment(_outage.LastAllowedAt);
        var page = Ask("5432");
        page.WaitForAssertion(() => Assert.StartsWith("?", Text(page.Find(".answer")), StringComparison.Ordinal));

        State.SelectMoment(_outage.FirstDeniedAt);

        page.WaitForAssertion(() => Assert.StartsWith("✗", Text(page.Find(".answer")), StringComparison.Ordinal));
    }

    [Fact]
    public void Two_pods_without_a_port_are_answered_for_a_ping()
    {
        var page = Ask(null);

        page.WaitForAssertion(() => Assert.Contains("(ping)", page.Find(".answer").TextContent, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Without_a_port_the_answer_is_about_the_recorded_connections()
    {
        var clock = new WrittenClock();
        await using var node = await WrittenNode.MakeAsync(1, clock);
        await node.AttachAsync("shop/web-0");
        await node.AttachAsync("shop/db-0");
        var flow = new TrafficFlow(Flows.Pod("web-0", "10.244.1.11", node.Name), Flows.Pod("db-0", "10.244.1.12", node.Name), PortRange.Tcp, 5432);
        using (var writer = TrafficWriter.Open(TrafficFile.PathForJournal(node.Path)))
            writer.Write([new MadeUpTraffic(node.Name, clock.Now).Record(flow, 3, clock.Now)], [], clock.Now);
        await using var source = await UiFixture.OpenAsync(node.Path);
        await using var context = new BunitContext();
        UiFixture.Register(context.Services, source);
        context.Services.GetRequiredService<ViewState>().Set((ReachQuery.FromParameter, "shop/web"), (ReachQuery.ToParameter, "shop/db"));

        var page = context.Render<ReachPage>();

        page.WaitForAssertion(() => Assert.Contains("(tcp/5432)", page.Find(".answer").TextContent, StringComparison.Ordinal));
        Assert.Equal("", page.Find(".reach-asked select").GetAttribute("value"));
    }

    [Fact]
    public void A_missing_pod_is_not_blamed_on_a_policy()
    {
        State.Set((ReachQuery.FromParameter, PolicyOutage.Client), (ReachQuery.ToParameter, "default/gone"));

        var page = Render<ReachPage>();

        page.WaitForAssertion(() => Assert.Contains("default/gone", page.Find("[role=alert]").TextContent, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("default/web", "99", "'99' is not a supported protocol")]
    [InlineData("default/web", "<b>", "'<b>' is not a supported protocol")]
    public void Invalid_packet_parameters_show_the_CLI_error(string from, string protocol, string error)
    {
        State.Set((ReachQuery.FromParameter, from), (ReachQuery.ToParameter, "default/db"), (ReachQuery.ProtocolParameter, protocol));

        var page = Render<ReachPage>();

        page.WaitForAssertion(() => Assert.StartsWith(error, Text(page.Find("[role=alert]")), StringComparison.Ordinal));
    }

    [Fact]
    public async Task Leaving_the_input_completes_a_unique_partial_name()
    {
        var page = Render<ReachPage>();

        // Before the journals are read.
        await page.ActAsync("[role=combobox]", e => e.Input("db"));
        await page.ActAsync("[role=combobox]", e => e.Blur());

        page.WaitForAssertion(() => Assert.Equal("default/db", State[ReachQuery.FromParameter]));
    }

    [Fact]
    public async Task A_pod_is_found_by_a_part_of_its_name_and_chosen_by_keyboard()
    {
        var page = Render<ReachPage>();

        await page.ActAsync("[role=combobox]", e => e.Focus());
        page.WaitForAssertion(() => Assert.Equal(3, page.FindAll("[role=option]").Count));
        await page.ActAsync("[role=combobox]", e => e.Input("db"));
        page.WaitForAssertion(() => Assert.StartsWith("default/db", Text(page.Find("[role=option]")), StringComparison.Ordinal));
        await page.ActAsync("[role=combobox]", e => e.KeyDown("ArrowDown"));
        await page.ActAsync("[role=combobox]", e => e.KeyDown("Enter"));

        page.WaitForAssertion(() => Assert.Equal("default/db", State[ReachQuery.FromParameter]));
        page.WaitForAssertion(() => Assert.Empty(page.FindAll("[role=option]")));
    }

    private IRenderedComponent<ReachPage> Ask(string? port)
    {
        State.Set((ReachQuery.FromParameter, PolicyOutage.Client), (ReachQuery.ToParameter, PolicyOutage.Server), (ReachQuery.PortParameter, port));
        return Render<ReachPage>();
    }

    private static string Text(IElement element) => string.Join(' ', element.TextContent.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries));
}
