using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace Fabric.Browser;

/// <summary>A page that is served for several tests. The first visitor uses the link, and lets the others in.</summary>
public sealed class ServedPage : IAsyncDisposable
{
    private readonly UiCommand _command;
    private readonly Chromium _chromium;
    private readonly string _storage;

    private ServedPage(UiCommand command, Chromium chromium, string storage) => (_command, _chromium, _storage) = (command, chromium, storage);

    public static async Task<ServedPage> ServeAsync(Chromium chromium, IEnumerable<string> journals, params string[] options)
    {
        var command = await UiCommand.StartAsync(journals, options);
        await using var first = await Window.OpenAsync(chromium);
        await first.Page.GotoAsync($"{command.Link}");
        await Expect(first.Page.GetByRole(AriaRole.Navigation)).ToBeVisibleAsync();
        return new ServedPage(command, chromium, await first.StorageAsync());
    }

    /// <summary>A new window at the page's start.</summary>
    public async Task<Window> OpenAsync(Look? look = null)
    {
        var window = await Window.OpenAsync(_chromium, look, new Uri(_command.Link, "/").ToString(), _storage);
        await window.Page.GotoAsync("/");
        // A view begins at its heading, and would take the focus from whoever has begun to use it before.
        await Expect(window.Page.GetByRole(AriaRole.Heading, new() { Level = 1 })).ToBeFocusedAsync();
        return window;
    }

    public ValueTask DisposeAsync()
    {
        _command.Dispose();
        return ValueTask.CompletedTask;
    }
}
