using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace Fabric.Browser;

/// <summary>Who gets to see the page, and until when.</summary>
[Collection(MadeUpPages.Name)]
[Trait("Tier", "all")]
public sealed class VisitorTests(MadeUpPage made)
{
    [SkippableFact]
    public async Task The_link_opens_the_page_once_and_everybody_else_is_told_what_to_do()
    {
        Skip.If(Chromium.Missing is not null, Chromium.Missing);
        using var command = await UiCommand.StartAsync(made.Made.Journals);
        await using var first = await Window.OpenAsync(made.Chromium);
        await first.TestAsync("first visitor", async page =>
        {
            await page.GotoAsync($"{command.Link}");
            await Expect(page.GetByRole(AriaRole.Navigation)).ToBeVisibleAsync();
            Assert.DoesNotContain("token", page.Url, StringComparison.Ordinal);
        });
        await using var second = await Window.OpenAsync(made.Chromium);
        foreach (var address in new[] { command.Link, new Uri(command.Link, "/"), new Uri(command.Link, "/?token=none") })
        {
            await second.TestAsync("second visitor", async page =>
            {
                await page.GotoAsync($"{address}");
                await Expect(page.GetByText("start fabric ui again")).ToBeVisibleAsync();
                await Expect(page.GetByRole(AriaRole.Navigation)).ToBeHiddenAsync();
            }, expectsErrors: true);
        }
    }

    [SkippableFact]
    public async Task The_page_ends_with_the_command_and_says_so()
    {
        Skip.If(Chromium.Missing is not null, Chromium.Missing);
        using var command = await UiCommand.StartAsync(made.Made.Journals);
        await using var window = await Window.OpenAsync(made.Chromium);
        await window.TestAsync("end of the command", async page =>
        {
            await page.GotoAsync($"{command.Link}");
            await Expect(page.GetByRole(AriaRole.Navigation)).ToBeVisibleAsync();
            Assert.Equal(130, command.End());
            await Expect(page.GetByRole(AriaRole.Alert).GetByText("start it again")).ToBeVisibleAsync();
        }, expectsErrors: true);
    }
}
