using Fabric.FlowRecords;
using Fabric.History.Tests;
using Fabric.Messages;
using Fabric.Policy;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace Fabric.Browser;

[Collection(MadeUpPages.Name)]
[Trait("Tier", "all")]
public sealed class TrafficMapTests(MadeUpPage made)
{
    private const string Unreadable = """
        () => [...document.querySelectorAll('.vertex text, .pod text')].filter(text => {
          const [own, box] = [text, text.parentElement.querySelector('rect')].map(element => element.getBoundingClientRect());
          return own.left < box.left || own.right > box.right || parseFloat(getComputedStyle(text).fontSize) * text.getScreenCTM().a < 10;
        }).map(text => text.textContent)
        """;

    [SkippableFact]
    public async Task Fifty_workloads_can_be_read_filtered_collapsed_zoomed_and_dragged()
    {
        Skip.If(Chromium.Missing is not null, Chromium.Missing);
        var clock = new WrittenClock();
        await using var node = await WrittenNode.MakeAsync(1, clock);
        await node.AttachAsync("shop/memory-management-workflow-7d4b9c8f6d-x2x9z");
        await node.AttachAsync("fabric-check-1a2b3c/fabric-check-1a2b3c-open-0");
        WriteRecords(node, clock.Now);
        await using var served = await ServedPage.ServeAsync(made.Chromium, [node.Path]);
        await using var window = await served.OpenAsync(new Look(1280));
        await window.TestAsync("traffic map", async page =>
        {
            var (boxes, viewport) = (page.Locator(".vertex"), page.Locator(".traffic-viewport"));
            await page.GotoAsync("/");
            await Expect(boxes).ToHaveCountAsync(2);
            await Button(page, "Collapse namespaces").ClickAsync();
            await Expect(boxes).ToHaveCountAsync(50);
            await Expect(page.Locator(".pod")).ToHaveCountAsync(1);
            Assert.Empty(await page.EvaluateAsync<string[]>(Unreadable));
            Assert.Equal(0, await viewport.EvaluateAsync<int>("viewport => viewport.scrollWidth - viewport.clientWidth"));

            await page.GetByRole(AriaRole.Link, new() { Name = "workload shop/w1-" }).HoverAsync();
            await Expect(page.Locator(".edge:not([data-dimmed])")).ToHaveCountAsync(2);

            foreach (var percent in new[] { "125%", "150%" })
            {
                await Button(page, "Zoom in").ClickAsync();
                await Expect(Button(page, "Reset the zoom")).ToHaveTextAsync(percent);
            }
            var (area, address) = ((await viewport.BoundingBoxAsync())!, page.Url);
            await page.Mouse.MoveAsync(area.X + 400, area.Y + 100);
            await page.Mouse.DownAsync();
            await page.Mouse.MoveAsync(area.X + 100, area.Y + 100, new() { Steps = 3 });
            await page.Mouse.UpAsync();
            Assert.Equal((300, address), (await viewport.EvaluateAsync<int>("viewport => viewport.scrollLeft"), page.Url));

            await Button(page, "Zoom out").ClickAsync();
            await Expect(Button(page, "Reset the zoom")).ToHaveTextAsync("125%");
            await Button(page, "Pods of fabric check").ClickAsync();
            await Expect(boxes).ToHaveCountAsync(51);
            await Expect(page.Locator(".pod")).ToHaveCountAsync(2);
            await page.GetByLabel("Namespace", new() { Exact = true }).SelectOptionAsync("billing");
            await Expect(boxes).ToHaveCountAsync(11);
        });
    }

    private static ILocator Button(IPage page, string name) => page.GetByRole(AriaRole.Button, new() { Name = name });

    /// <summary>Four chains of ten workloads in one namespace, and one in another.</summary>
    private static void WriteRecords(WrittenNode node, DateTimeOffset at)
    {
        using var writer = TrafficWriter.Open(TrafficFile.PathForJournal(node.Path));
        var flows = Enumerable.Range(1, 49).Select(n => new TrafficFlow(Workload(n % 10 == 0 ? 0 : n - 1), Workload(n), PortRange.Tcp, 80))
            .Append(new TrafficFlow(Workload(60) with { Pod = "fabric-check-1a2b3c-open-0" }, Workload(0), PortRange.Tcp, 80));
        writer.Write(flows.Select(flow => new TrafficRecord(at, at, node.Name, 1, flow, new TrafficCounts(1))), [], at);

        TrafficEnd Workload(int n) => new(node.PodCidr.At((uint)n + 10), TrafficEndKind.Pod, node.Name)
        {
            Namespace = n is >= 40 and < 50 ? "billing" : "shop", Pod = $"w{n}-0", Workload = $"w{n}-memory-management-workflow",
        };
    }
}
