using Fabric.FlowRecords;
using Fabric.History.Tests;
using Fabric.Ui.Tests.Traffic;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace Fabric.Browser;

/// <summary>What a person sees of a cluster with failures, without scrolling.</summary>
[Collection(MadeUpPages.Name)]
[Trait("Tier", "all")]
public sealed class FirstScreenTests(MadeUpPage made)
{
    private static readonly Look[] s_looks = [new(1280, 800), new(1920, 1080, ColorScheme.Dark)];

    [SkippableTheory]
    [InlineData("shop", 7)]
    [InlineData("fifty workloads", 6)]
    public async Task The_whole_map_is_on_the_first_screen_with_the_failures_beside_it(string cluster, int boxes)
    {
        Skip.If(Chromium.Missing is not null, Chromium.Missing);
        var clock = new WrittenClock();
        await using var node = await WrittenNode.MakeAsync(1, clock);
        var traffic = new MadeUpTraffic(node.Name, clock.Now.AddMinutes(10));
        var records = cluster == "shop" ? traffic.Shop() : traffic.Cluster(50, seed: 1);
        foreach (var pod in traffic.Pods)
            await node.AttachAsync($"{pod}", pod.Address);
        clock.Pass(TimeSpan.FromMinutes(10));
        await node.AttachAsync("shop/idle-0", node.PodCidr.At(200));
        using (var writer = TrafficWriter.Open(TrafficFile.PathForJournal(node.Path)))
        {
            // The journal has no Services.
            writer.Write(records.Select(record => record with { Flow = record.Flow with { Service = null } }), [], clock.Now);
        }
        await using var served = await ServedPage.ServeAsync(made.Chromium, [node.Path]);
        foreach (var look in s_looks)
        {
            await using var window = await served.OpenAsync(look);
            await window.TestAsync($"first screen of {cluster}", async page =>
            {
                await Expect(page.GetByRole(AriaRole.Heading, new() { Name = "ongoing failure" })).ToBeInViewportAsync();
                await Expect(page.Locator(".vertex")).ToHaveCountAsync(boxes);
                await Expect(page.GetByRole(AriaRole.Group, new() { Name = "Map of the traffic" })).ToBeInViewportAsync(new() { Ratio = 0.999f });
            });
        }
    }
}
