using System.Text.RegularExpressions;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace Fabric.Browser;

/// <summary>How people use the page: without a mouse, and together.</summary>
[Collection(MadeUpPages.Name)]
[Trait("Tier", "all")]
public sealed partial class PeopleTests(MadeUpPage made)
{
    private const int MostTabs = 60;

    [SkippableFact]
    public async Task The_keyboard_alone_is_enough()
    {
        Skip.If(Chromium.Missing is not null, Chromium.Missing);
        await using var window = await made.Page.OpenAsync();
        await window.TestAsync("keyboard", async page =>
        {
            await TabToAsync(page, page.GetByRole(AriaRole.Link, new() { Name = "Can A reach B?" }));
            await page.Keyboard.PressAsync("Enter");
            await Expect(page.GetByRole(AriaRole.Heading, new() { Level = 1 })).ToBeFocusedAsync();
            foreach (var (label, typed, name) in new[] { ("From", "check", MadeUpJournals.Client), ("To", "data", MadeUpJournals.Database) })
            {
                var box = page.GetByRole(AriaRole.Combobox, new() { Name = label, Exact = true });
                await TabToAsync(page, box);
                await page.Keyboard.TypeAsync(typed);
                await Expect(page.GetByRole(AriaRole.Option, new() { Name = name })).ToBeVisibleAsync();
                await page.Keyboard.PressAsync("ArrowDown");
                await page.Keyboard.PressAsync("Enter");
                await Expect(box).ToHaveValueAsync(name);
            }
            await Expect(page.GetByRole(AriaRole.Heading, new() { Name = "can't reach" })).ToBeVisibleAsync();
            await TabToAsync(page, page.GetByRole(AriaRole.Slider, new() { Name = "Moment" }));
            await page.Keyboard.PressAsync("ArrowLeft");
            await Expect(page).ToHaveURLAsync(Moment);
        });
    }

    [SkippableFact]
    public async Task A_colleague_with_the_same_journals_sees_the_same_by_a_link()
    {
        Skip.If(Chromium.Missing is not null, Chromium.Missing);
        await using var window = await made.Page.OpenAsync();
        await window.TestAsync("link", async page =>
        {
            await page.GetByRole(AriaRole.Button, new() { Name = "Go to the previous marked event" }).ClickAsync();
            await Expect(page).ToHaveURLAsync(Moment);
            await page.GetByRole(AriaRole.Link, new() { Name = "Pods", Exact = true }).ClickAsync();
            // The map has a link of the pod's name too.
            await Expect(page.GetByRole(AriaRole.Heading, new() { Name = "Pods", Exact = true, Level = 1 })).ToBeFocusedAsync();
            await page.GetByRole(AriaRole.Main).GetByRole(AriaRole.Link, new() { Name = MadeUpJournals.Client }).First.ClickAsync();
            var seen = page.GetByRole(AriaRole.Main);
            await Expect(seen.GetByRole(AriaRole.Heading, new() { Name = MadeUpJournals.Client })).ToBeVisibleAsync();
            await Expect(seen.GetByRole(AriaRole.Heading, new() { Name = "Attaching and detaching" })).ToBeVisibleAsync();
            await Expect(seen.GetByText("Reading …")).ToBeHiddenAsync();
            var snapshot = await seen.AriaSnapshotAsync();

            using var other = await UiCommand.StartAsync(made.Made.Journals);
            await using var colleague = await Window.OpenAsync(made.Chromium);
            await colleague.TestAsync("colleague", async theirs =>
            {
                await theirs.GotoAsync($"{other.Link}");
                await Expect(theirs.GetByRole(AriaRole.Navigation)).ToBeVisibleAsync();
                await theirs.GotoAsync($"{new Uri(other.Link, new Uri(page.Url).PathAndQuery)}");
                await Expect(theirs.GetByRole(AriaRole.Main)).ToMatchAriaSnapshotAsync(snapshot);
            });
        });
    }

    [GeneratedRegex("[?&]at=")]
    private static partial Regex Moment { get; }

    private static async Task TabToAsync(IPage page, ILocator wanted)
    {
        await Expect(wanted).ToBeVisibleAsync();
        for (var i = 0; i < MostTabs; i++)
        {
            await page.Keyboard.PressAsync("Tab");
            if (await wanted.EvaluateAsync<bool>("e => e === document.activeElement"))
                return;
        }
        Assert.Fail($"{MostTabs} presses of Tab do not lead to {wanted}");
    }
}
