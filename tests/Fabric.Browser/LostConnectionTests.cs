using System.Text.RegularExpressions;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace Fabric.Browser;

/// <summary>A pod has lost its connection. Somebody who has never seen the page opens it, and has nothing else to find out why and what to do.</summary>
[Trait("Tier", "all")]
public sealed class LostConnectionTests(BrokenPage broken) : IClassFixture<BrokenPage>
{
    [SkippableFact]
    public Task A_policy_that_was_applied_is_found_and_what_it_lacks() => broken.TestAsync("applied policy", async page =>
    {
        await AskAsync(page, "checkout", BrokenLab.Client, "database", BrokenLab.Database);
        var answer = page.GetByRole(AriaRole.Main);
        await Expect(answer.GetByRole(AriaRole.Heading, new() { Name = "can't reach" })).ToBeVisibleAsync();
        await Expect(answer.GetByRole(AriaRole.Listitem).Filter(new() { HasText = "NetworkPolicy shop/lock-database" }).First).ToBeVisibleAsync();
        await Expect(answer.GetByText("but only pods app=backup")).ToBeVisibleAsync();
    });

    [SkippableFact]
    public Task A_flow_that_somebody_added_is_found_and_the_command_that_removes_it() => broken.TestAsync("foreign flow", async page =>
    {
        await AskAsync(page, "checkout", BrokenLab.Client, "cache", BrokenLab.Cache);
        var answer = page.GetByRole(AriaRole.Main);
        await Expect(answer.GetByRole(AriaRole.Heading, new() { Name = "can't reach" })).ToBeVisibleAsync();
        await Expect(answer.GetByText("del-flows br-fabric").First).ToBeVisibleAsync();
    });

    [SkippableFact]
    public Task A_denied_connection_and_its_cause_are_found_from_the_map_alone() => broken.TestAsync("denial on the map", async page =>
    {
        var main = page.GetByRole(AriaRole.Main);
        await main.GetByRole(AriaRole.Group, new() { Name = "Map of the traffic" }).GetByText("⊘ denied", new() { Exact = true }).ClickAsync();
        await Expect(main.GetByRole(AriaRole.Heading, new() { Name = "can't reach" })).ToBeVisibleAsync();
        await Expect(main.GetByRole(AriaRole.Listitem).Filter(new() { HasText = "NetworkPolicy shop/lock-database changed" }).First).ToBeVisibleAsync();
    });

    [SkippableFact]
    public Task A_workloads_flows_lead_to_the_cause_of_a_denial() => broken.TestAsync("denial in the flows", async page =>
    {
        var main = page.GetByRole(AriaRole.Main);
        await main.GetByRole(AriaRole.Link, new() { Name = $"workload {BrokenLab.Client}" }).ClickAsync();
        var row = main.GetByRole(AriaRole.Row).Filter(new() { HasText = "tcp/8080" }).Filter(new() { HasText = "denied" });
        await Expect(row).ToContainTextAsync(new Regex($"{BrokenLab.Client}.*{BrokenLab.Database}.*shop/database.*denied", RegexOptions.Singleline));
        await row.GetByRole(AriaRole.Link, new() { Name = "Why?" }).ClickAsync();
        await Expect(main.GetByRole(AriaRole.Heading, new() { Name = "can't reach" })).ToBeVisibleAsync();
    });

    [SkippableFact]
    public Task Services_show_their_endpoints_and_nodes_their_paths() => broken.TestAsync("services and nodes", async page =>
    {
        await page.GetByRole(AriaRole.Link, new() { Name = "Services", Exact = true }).ClickAsync();
        await Expect(page.GetByRole(AriaRole.Row).Filter(new() { HasText = "10.96.1.3" })).ToContainTextAsync(new Regex("tcp/8080.*shop/database", RegexOptions.Singleline));
        await page.GetByRole(AriaRole.Link, new() { Name = "Nodes", Exact = true }).ClickAsync();
        await Expect(page.GetByRole(AriaRole.Row).Filter(new() { HasText = "1 tunnel" })).ToHaveCountAsync(2);
    });

    /// <summary><c>make picture</c> takes it from where this test leaves it.</summary>
    [SkippableFact]
    public Task The_picture_in_the_README_is_small_enough_for_it() => broken.TestAsync("picture", async page =>
    {
        await Expect(page.GetByRole(AriaRole.Group, new() { Name = "Map of the traffic" })).ToContainTextAsync("denied");
        await Expect(page.GetByRole(AriaRole.Heading, new() { Name = "ongoing failure" })).ToBeVisibleAsync();
        var picture = await page.ScreenshotAsync(new PageScreenshotOptions
        {
            Path = Path.Combine(Window.Pictures, "page.png"), Clip = new Clip { Width = 1280, Height = 756 },
        });
        Assert.InRange(picture.Length, 10_000, 200_000);
    });

    /// <summary>From the page's start, by what can be read on it.</summary>
    private static async Task AskAsync(IPage page, string from, string client, string to, string server)
    {
        await page.GetByRole(AriaRole.Link, new() { Name = "Can A reach B?" }).ClickAsync();
        // A new view begins at its heading. What is typed before would be lost.
        await Expect(page.GetByRole(AriaRole.Heading, new() { Level = 1 })).ToBeFocusedAsync();
        await ChooseAsync("From", from, client);
        await ChooseAsync("To", to, server);

        async Task ChooseAsync(string label, string typed, string name)
        {
            var box = page.GetByRole(AriaRole.Combobox, new() { Name = label, Exact = true });
            await box.FillAsync(typed);
            await page.GetByRole(AriaRole.Option, new() { Name = $"{name} on " }).ClickAsync();
            await Expect(box).ToHaveValueAsync(name);
        }
    }
}
