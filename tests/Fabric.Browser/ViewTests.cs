using Deque.AxeCore.Commons;
using Deque.AxeCore.Playwright;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace Fabric.Browser;

/// <summary>What holds for each view of the page, whoever looks at it and how.</summary>
[Collection(MadeUpPages.Name)]
[Trait("Tier", "all")]
public sealed class ViewTests(MadeUpPage made)
{
    /// <summary>An answer that uses the colours of all others.</summary>
    private const string Colourful = $"/reach?from={MadeUpJournals.Client}&to={MadeUpJournals.Database}";

    /// <summary>Each view with something that it shows once it is complete.</summary>
    private static readonly (string Address, string Complete)[] s_views =
    [
        ("/", "2 nodes"), ("/reach", "source and destination"), (Colourful, "can't reach"),
        ("/pods", MadeUpJournals.Client), ($"/pods?on=pod:{MadeUpJournals.Client}", "10.244.1."), ("/policies", "lock-database"),
        ("/changes", "lock-database"), ("/event?node=node-b&nr=2", "br-fabric"), ("/flows", "No flow record"), ("/services", "No Service"),
        ("/addresses", "no virtual IP"), ("/nodes", "node-b"),
    ];

    [SkippableTheory]
    [InlineData(1280, ColorScheme.Light)]
    [InlineData(1024, ColorScheme.Dark)]
    public async Task Every_view_fits_its_window_and_can_be_read_by_everybody(int width, ColorScheme colors)
    {
        Skip.If(Chromium.Missing is not null, Chromium.Missing);
        await using var window = await made.Page.OpenAsync(new Look(width, Colors: colors));
        await window.TestAsync($"views {colors}", async page =>
        {
            var findings = new List<string>();
            foreach (var (address, complete) in s_views)
            {
                await page.GotoAsync(address);
                await Expect(page.GetByRole(AriaRole.Main)).ToContainTextAsync(complete);
                if (!await FitsAsync(page))
                    findings.Add($"{address} is wider than {width} pixels");
                // That takes longer than all the rest, and the dark theme differs in nothing but colours.
                if (colors == ColorScheme.Dark && address != Colourful)
                    continue;
                var judged = await page.RunAxe(new AxeRunOptions { RunOnly = RunOnlyOptions.Tags("wcag2a", "wcag2aa", "wcag21a", "wcag21aa") });
                findings.AddRange(judged.Violations.SelectMany(v => v.Nodes.Select(n => $"{address}: {v.Help}: {n.Html}")));
            }
            foreach (var link in await page.GetByRole(AriaRole.Navigation).GetByRole(AriaRole.Link).AllAsync())
            {
                var path = new Uri(new Uri(page.Url), await link.GetAttributeAsync("href")).AbsolutePath;
                if (!s_views.Any(v => v.Address.Split('?')[0] == path))
                    findings.Add($"{path} is missing in this test");
            }
            Assert.True(findings.Count == 0, string.Join('\n', findings));
        });
    }

    [SkippableFact]
    public async Task Names_are_shown_as_text_whatever_they_hold()
    {
        Skip.If(Chromium.Missing is not null, Chromium.Missing);
        await using var window = await made.Page.OpenAsync();
        await window.TestAsync("names", async page =>
        {
            foreach (var name in MadeUpJournals.Names)
            {
                await page.GotoAsync($"/pods?on={Uri.EscapeDataString($"pod:{name}")}");
                await Expect(page.GetByText(name).First).ToBeVisibleAsync();
                Assert.True(await page.EvaluateAsync<bool>("window.broken === undefined"), $"{name} has run as a script");
                Assert.True(await FitsAsync(page), $"{name} makes the page too wide");
            }
        });
    }

    private static Task<bool> FitsAsync(IPage page) => page.EvaluateAsync<bool>("document.documentElement.scrollWidth <= innerWidth");
}
