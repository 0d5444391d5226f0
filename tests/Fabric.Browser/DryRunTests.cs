using System.Text;
using Fabric.Lab;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace Fabric.Browser;

/// <summary>The dry run needs running agents, so it has a lab of its own.</summary>
[Trait("Tier", "all")]
public sealed class DryRunTests(BrokenLab lab) : IClassFixture<BrokenLab>
{
    private const string Policy = """
        apiVersion: networking.k8s.io/v1
        kind: NetworkPolicy
        metadata: {name: lock-catalog, namespace: shop}
        spec: {podSelector: {matchLabels: {app: catalog}}, ingress: [{from: [{podSelector: {matchLabels: {app: checkout}}}]}]}
        """;

    [SkippableFact]
    public async Task A_dropped_manifest_shows_its_breaks_on_the_map()
    {
        Skip.If((Chromium.Missing ?? LabRequirements.Missing) is not null, Chromium.Missing ?? LabRequirements.Missing);
        await Task.WhenAll(lab.Nodes.Select(node => node.StartAsync()));
        await using var chromium = await Chromium.LaunchAsync();
        await using var served = await ServedPage.ServeAsync(chromium, [], "--admin-socket", lab.First.Options["admin-socket"]!);
        await using var window = await served.OpenAsync();
        await window.TestAsync("dry run", async page =>
        {
            await page.GetByRole(AriaRole.Link, new() { Name = "Policies", Exact = true }).ClickAsync();
            // The answer also shows that the form has attached its handlers.
            await page.GetByRole(AriaRole.Button, new() { Name = "Evaluate" }).ClickAsync();
            await Expect(page.GetByText("There is no object to evaluate")).ToBeVisibleAsync();
            var file = new FilePayload { Name = "lock.yaml", MimeType = "text/yaml", Buffer = Encoding.UTF8.GetBytes(Policy) };
            await page.GetByLabel("New manifests").SetInputFilesAsync(file);

            await Expect(page.GetByRole(AriaRole.Heading, new() { Name = "✗ 1 connection would break" }).First).ToBeVisibleAsync();
            await Expect(page.GetByLabel("Map of the change's effects")).ToContainTextAsync("frontend");
            await Expect(page.GetByRole(AriaRole.Row, new() { Name = "shop/frontend" })).ToContainTextAsync("lock.yaml: NetworkPolicy shop/lock-catalog");
            await page.ScreenshotAsync(new PageScreenshotOptions { Path = Path.Combine(Window.Pictures, "what-if.png"), FullPage = true });
        });
    }
}
